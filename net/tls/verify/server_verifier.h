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

  // `chain_pem` begins with the leaf. An error begins as gRPC's own does, with "certificate verify
  // failed" or "hostname verification failed", and continues with Go's.
  virtual Status Verify(std::string_view chain_pem, const std::string& host) const = 0;

  // Returns one trusted CA as PEM, or "" if none has been loaded.
  virtual std::string AnyCaPem() const = 0;
};

}  // namespace kvorum::tls
