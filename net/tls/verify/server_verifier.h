#pragma once
// ServerVerifier: applies the rules of chain.h to the certificate of a server, for gRPC's client,
// which does its own handshakes.
//
// Threads: thread-safe.

#include <memory>
#include <string>
#include <string_view>

#include "base/status.h"

namespace kvorum::tls {

class ServerVerifier {
 public:
  // Reads the CA bundle, or the system's CAs if `ca_file` is empty.
  static StatusOr<std::shared_ptr<const ServerVerifier>> New(const std::string& ca_file);
  virtual ~ServerVerifier() = default;

  // `chain_pem` begins with the leaf. `grpc_accepts_host` is the result of gRPC's own host name
  // check, which also matches the common name. It counts only under OpenSSL's rules, because Go's
  // rules do not apply name constraints to the common name.
  virtual Status Verify(std::string_view chain_pem, const std::string& host,
                        bool grpc_accepts_host) const = 0;

  // Returns one trusted CA as PEM, or "" if none has been loaded.
  virtual std::string AnyCaPem() const = 0;
};

}  // namespace kvorum::tls
