#pragma once
// Distinguishes a server that runs, but fails the TLS handshake, from a missing one. The
// distinction travels in a payload of the connection's Status.

#include <absl/strings/cord.h>

#include "base/status.h"

namespace kvorum::tls {

class Session;

// Returns true if a client's session has ended because either certificate is unusable, or because
// either side has rejected the other's, or the server has rejected the TLS versions or cipher
// suites. That includes a close between the handshake and the first byte of a response, which is
// all that shows of the checks that follow the handshake: the client's address (SAN), and in etcd
// also the CRL.
bool FailedOnCertificate(const Session& session);

inline constexpr char kCertificateFailurePayload[] = "kvorum/certificate-failure";

inline Status AsCertificateFailure(Status status) {
  status.SetPayload(kCertificateFailurePayload, absl::Cord());
  return status;
}
inline bool IsCertificateFailure(const Status& status) {
  return status.GetPayload(kCertificateFailurePayload).has_value();
}

}  // namespace kvorum::tls
