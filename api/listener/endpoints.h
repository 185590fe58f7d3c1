#pragma once
// Derives the client and metrics listeners from the flags: their addresses, protocols and TLS
// settings. Warnings, errors and log lines are those of etcd server/embed/etcd.go.

#include <memory>
#include <string>
#include <vector>

#include "api/api.h"
#include "base/status.h"
#include "net/tls/session/context.h"

namespace kvorum::api {

// One client address, which several URLs may refer to.
struct Endpoint {
  std::string url;  // With the scheme http or unix, even for TLS.
  bool plain = false;
  bool secure = false;
  bool grpc = true;
  bool http = true;
};

// Returns true if the URL's scheme is https or unixs.
bool IsSecure(const std::string& url);

// Returns the endpoints in order of first mention, with client URLs before HTTP-only URLs.
StatusOr<std::vector<Endpoint>> ClientEndpoints(const FrontEndOptions& options);

// Returns the TLS context for metrics URLs: the client settings, plus verification of client SANs.
StatusOr<std::shared_ptr<tls::Context>> MetricsTls(const tls::Options& clients);

// Validates the cipher suite names. As in etcd, this applies even if no port uses TLS.
Status CheckCipherSuites(const tls::Options& clients);

// Logs that serving has started. `addresses` holds the bound address of each endpoint.
void LogServing(const std::vector<Endpoint>& endpoints, const std::vector<std::string>& addresses);

}  // namespace kvorum::api
