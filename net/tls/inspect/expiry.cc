#include "net/tls/inspect/expiry.h"

#include <absl/time/time.h>
#include <openssl/err.h>

#include <algorithm>
#include <ctime>
#include <string_view>
#include <utility>

#include "base/go/go_quote.h"
#include "base/log/log.h"
#include "base/strings.h"
#include "net/tls/files/pem.h"
#include "net/tls/openssl_ptr.h"

namespace kvorum::tls {
namespace {

constexpr int64_t kDaySeconds = int64_t{24} * 3600;
constexpr size_t kSubjectBytesMax = 128;

StatusOr<int64_t> UnixSeconds(const ASN1_TIME* bound) {
  std::tm utc{};
  if (ASN1_TIME_to_tm(bound, &utc) == 1) return timegm(&utc);
  ERR_clear_error();
  return absl::InvalidArgumentError("x509: malformed validity");
}

int64_t UnixSeconds(WallTime when) {
  return std::chrono::floor<std::chrono::seconds>(when.time_since_epoch()).count();
}

std::string ShortSubject(const X509* certificate) {
  const BioPtr bio(BIO_new(BIO_s_mem()));
  if (!bio) return "";
  X509_NAME_print_ex(bio.get(), X509_get_subject_name(certificate), 0, XN_FLAG_RFC2253);
  std::string text(kSubjectBytesMax, '\0');
  const int size = BIO_read(bio.get(), text.data(), static_cast<int>(text.size()));
  ERR_clear_error();
  text.resize(static_cast<size_t>(std::max(size, 0)));
  return text;
}

// Returns why the certificate is not valid at `now`, or an empty string if it is.
std::string WhyNotValid(const Validity& certificate, int64_t now) {
  const std::string name = StrCat("the certificate ", GoQuote(certificate.subject));
  if (now >= certificate.not_after) {
    return StrCat(name, " expired at ", UtcText(certificate.not_after));
  }
  if (now < certificate.not_before) {
    return StrCat(name, " is not valid before ", UtcText(certificate.not_before));
  }
  return "";
}

// Returns the log message for the certificate, or an empty string if no warning is due.
std::string_view ExpiryWarning(const Validity& certificate, int64_t now) {
  if (now >= certificate.not_after) return "certificate has expired";
  if (now < certificate.not_before) return "certificate is not yet valid";
  const bool soon = certificate.not_after - now < kExpiryWarningDays * kDaySeconds;
  return soon ? "certificate expires soon" : "";
}

StatusOr<std::vector<Validity>> ValiditiesOf(const std::vector<X509Ptr>& certificates) {
  std::vector<Validity> all;
  for (const X509Ptr& certificate : certificates) {
    ASSIGN_OR_RETURN(Validity validity, ValidityOf(certificate.get()));
    validity.index = all.size();
    all.push_back(std::move(validity));
  }
  return all;
}

}  // namespace

StatusOr<Validity> ValidityOf(const X509* certificate) {
  Validity validity = {.subject = ShortSubject(certificate)};
  ASSIGN_OR_RETURN(validity.not_before, UnixSeconds(X509_get0_notBefore(certificate)));
  ASSIGN_OR_RETURN(validity.not_after, UnixSeconds(X509_get0_notAfter(certificate)));
  return validity;
}

std::string UtcText(int64_t seconds) {
  return absl::FormatTime("%Y-%m-%dT%H:%M:%SZ", absl::FromUnixSeconds(seconds),
                          absl::UTCTimeZone());
}

StatusOr<std::vector<Validity>> ReadValidities(const std::string& path) {
  ASSIGN_OR_RETURN(const std::vector<X509Ptr> certificates, LoadCertificates(path));
  return ValiditiesOf(certificates);
}

StatusOr<std::vector<Validity>> ParseValidities(std::string_view pem) {
  ASSIGN_OR_RETURN(const std::vector<X509Ptr> certificates, ParseCertificates(pem));
  return ValiditiesOf(certificates);
}

std::vector<Validity> SelectReported(std::vector<Validity> all) {
  if (all.size() <= kReportedPerFile) return all;
  std::sort(all.begin() + 1, all.end(), [](const Validity& a, const Validity& b) {
    return std::pair(a.not_after, a.index) < std::pair(b.not_after, b.index);
  });
  all.resize(kReportedPerFile);
  return all;
}

bool WarnOfExpiry(const CertificateFile& file, const std::vector<Validity>& certificates,
                  WallTime now) {
  const int64_t seconds = UnixSeconds(now);
  bool warned = false;
  for (const Validity& certificate : certificates) {
    const std::string_view message = ExpiryWarning(certificate, seconds);
    if (message.empty()) continue;
    LOG_WARN(message, {"flag", file.flag}, {"path", file.path}, {"index", certificate.index},
             {"subject", certificate.subject}, {"not-before", UtcText(certificate.not_before)},
             {"not-after", UtcText(certificate.not_after)},
             {"days-left", std::max<int64_t>(certificate.not_after - seconds, 0) / kDaySeconds});
    warned = true;
  }
  return warned;
}

Status CheckValidity(const CertificateFile& file, WallTime now) {
  const std::string where = StrCat("--", file.flag, " (", file.path, ")");
  const StatusOr<std::vector<Validity>> all = ReadValidities(file.path);
  RETURN_IF_ERROR(all.status(), where);
  WarnOfExpiry(file, SelectReported(*all), now);
  std::vector<std::string> problems;
  for (const Validity& certificate : *all) {
    std::string problem = WhyNotValid(certificate, UnixSeconds(now));
    if (!problem.empty()) problems.push_back(std::move(problem));
  }
  // During a CA rotation, a bundle may hold an expired CA next to its replacement.
  const bool usable = file.is_ca_bundle ? problems.size() < all->size() : problems.empty();
  if (usable) return absl::OkStatus();
  return absl::FailedPreconditionError(StrCat(where, ": ", problems.front()));
}

}  // namespace kvorum::tls
