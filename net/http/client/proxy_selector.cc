#include "net/http/client/proxy_selector.h"

#include "base/log/log.h"

namespace kvorum::http {

const Proxy* ProxySelector::Select(const Url& url) {
  const Proxy* const proxy = rules_.ProxyFor(url);
  if (proxy == nullptr || logged_.exchange(true)) return enabled_ ? proxy : nullptr;
  if (enabled_) {
    LOG_INFO("connecting through a proxy", {"variable", proxy->variable},
             {"proxy", proxy->url.text}, {"address", url.host});
    return proxy;
  }
  LOG_WARN("ignoring a proxy variable that etcd would use, and connecting directly",
           {"variable", proxy->variable}, {"address", url.host},
           {"next-step", "set --use-proxy-environment, or add the address to NO_PROXY"});
  return nullptr;
}

}  // namespace kvorum::http
