#pragma once
// Certificate: the fields of an X.509 certificate that chain verification needs. OpenSSL decodes
// them, and Inspect rejects the certificates that Go's x509.ParseCertificate rejects.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/status.h"
#include "net/tls/openssl_ptr.h"
#include "net/tls/x509/name_constraints.h"
#include "net/tls/x509/policies.h"

namespace kvorum::tls {

struct Certificate {
  X509* x509 = nullptr;  // Not owned.
  // In seconds since the Unix epoch.
  int64_t not_before = 0;
  int64_t not_after = 0;
  bool has_unhandled_critical_extension = false;
  // False for a version 1 certificate, which can sign only as a trust anchor.
  bool is_ca = false;
  bool may_sign = false;  // True if the version, basic constraints and key usage allow it.
  std::optional<int64_t> max_path_length;
  bool for_clients = true;
  bool for_servers = true;
  GeneralNames names;  // The subject alternative names.
  std::optional<NameConstraints> constraints;
  PolicyInfo policy;
};

// Returns an error that begins with "x509: " if Go cannot parse the certificate.
StatusOr<Certificate> Inspect(X509* x509);

// Returns the DER encoding. Go compares names by it, whereas OpenSSL first normalizes them.
std::string_view NameBytes(const X509_NAME* name);
std::string_view StringBytes(const ASN1_STRING* string);  // `string` may be null.

// Returns Go's error if the certificate is not valid at `now`, and "" otherwise.
std::string ValidityError(const Certificate& certificate, int64_t now);

}  // namespace kvorum::tls
