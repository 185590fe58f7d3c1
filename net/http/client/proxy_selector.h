#pragma once
// ProxySelector applies --use-proxy-environment to the proxy variables (proxy_rules.h).
//
// Without the flag no proxy is used, because a service often inherits variables that are meant for
// other programs. etcd would use them, so the first URL that they apply to causes a warning.
//
// Thread-safe.

#include <atomic>
#include <utility>

#include "base/go/urls.h"
#include "net/http/client/proxy_rules.h"

namespace kvorum::http {

class ProxySelector {
 public:
  ProxySelector(ProxyRules rules, bool enabled) : rules_(std::move(rules)), enabled_(enabled) {}

  // Returns null if `url` is to be reached directly. The result lives as long as this object.
  const Proxy* Select(const Url& url);

 private:
  const ProxyRules rules_;
  const bool enabled_;
  std::atomic<bool> logged_ = false;
};

}  // namespace kvorum::http
