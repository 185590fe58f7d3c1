#pragma once
// Reads and checks the validity periods of the certificates in a file.

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/clock.h"
#include "base/status.h"

struct x509_st;  // X509 of OpenSSL.

namespace kvorum::tls {

// Warnings begin this many days before a certificate expires.
inline constexpr int64_t kExpiryWarningDays = 30;
// Bounds the metric series and warnings per file, because a CA bundle can be large.
inline constexpr size_t kReportedPerFile = 16;

// A PEM file with a certificate and its chain, or with a CA bundle.
struct CertificateFile {
  std::string flag;  // The flag that configures the file, without dashes, such as "cert-file".
  std::string path;
  bool is_ca_bundle = false;
};

struct Validity {
  size_t index = 0;     // The certificate's position in its file, counted from 0.
  std::string subject;  // In RFC 2253 form, as ASCII, and truncated to 128 characters.
  // In seconds since the Unix epoch. WallTime cannot represent the year 9999, which is in use.
  int64_t not_before = 0;
  int64_t not_after = 0;

  friend bool operator==(const Validity&, const Validity&) = default;
};

struct CertificateInUse {
  CertificateFile file;
  Validity validity;
};

// Returns the subject and the validity period, with the index 0.
StatusOr<Validity> ValidityOf(const x509_st* certificate);
// Formats seconds since the Unix epoch according to RFC 3339.
std::string UtcText(int64_t seconds);

// Returns the certificates of a PEM file in order. Reads from the disk.
StatusOr<std::vector<Validity>> ReadValidities(const std::string& path);
// The same for PEM text.
StatusOr<std::vector<Validity>> ParseValidities(std::string_view pem);

// Returns at most kReportedPerFile certificates: the first one, and those that expire soonest.
std::vector<Validity> SelectReported(std::vector<Validity> all);

// Logs a warning for each certificate that is not yet valid, has expired, or expires within
// kExpiryWarningDays. Returns true if there is any.
bool WarnOfExpiry(const CertificateFile& file, const std::vector<Validity>& certificates,
                  WallTime now);

// Reads the file and logs the warnings above. Returns an error that names the flag if a certificate
// of a chain is outside its validity period, or if a CA bundle has no certificate within it.
Status CheckValidity(const CertificateFile& file, WallTime now);

}  // namespace kvorum::tls
