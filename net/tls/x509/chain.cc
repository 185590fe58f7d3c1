#include "net/tls/x509/chain.h"

#include <absl/algorithm/container.h>
#include <openssl/err.h>

#include <chrono>
#include <deque>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "base/check.h"
#include "base/clock.h"
#include "base/go/go_quote.h"
#include "base/strings.h"
#include "net/tls/x509/certificate.h"
#include "net/tls/x509/names.h"
#include "net/tls/x509/signature.h"

namespace kvorum::tls {
namespace {

// Go's limits.
constexpr int kCandidatesMax = 100;
constexpr int kRsaBitsMax = 8192;
// OpenSSL's limit for the comparisons of names with constraints. Here it covers all paths.
constexpr size_t kNameComparisonsMax = size_t{1} << 20;

ChainResult Refused(std::string error) { return {Verdict::kRefused, std::move(error)}; }

std::string NameForHint(X509* certificate) {
  if (std::string name = CommonName(certificate); !name.empty()) return name;
  char text[256];
  const int size = X509_NAME_get_text_by_NID(X509_get_subject_name(certificate),
                                             NID_organizationName, text, sizeof(text));
  if (size > 0) return {text, static_cast<size_t>(size)};
  BIGNUM* const number = ASN1_INTEGER_to_BN(X509_get0_serialNumber(certificate), nullptr);
  char* const decimal = number == nullptr ? nullptr : BN_bn2dec(number);
  std::string name = StrCat("serial:", decimal == nullptr ? "" : decimal);
  OPENSSL_free(decimal);
  BN_free(number);
  return name;
}

std::string_view SanBytes(X509* certificate) {
  const int index = X509_get_ext_by_NID(certificate, NID_subject_alt_name, -1);
  return index < 0 ? "" : StringBytes(X509_EXTENSION_get_data(X509_get_ext(certificate, index)));
}

// Cross-signed versions of one CA count as the same, so that a path cannot loop through them.
bool IsSameEntity(X509* a, X509* b) {
  return NameBytes(X509_get_subject_name(a)) == NameBytes(X509_get_subject_name(b)) &&
         StringBytes(X509_get0_pubkey_bitstr(a)) == StringBytes(X509_get0_pubkey_bitstr(b)) &&
         SanBytes(a) == SanBytes(b);
}

// Returns 0 if the key identifiers match, 1 if only one is present, and 2 if they differ.
int KeyIdRank(X509* child, X509* issuer) {
  const std::string_view wanted = StringBytes(X509_get0_authority_key_id(child));
  const std::string_view found = StringBytes(X509_get0_subject_key_id(issuer));
  return wanted == found ? 0 : wanted.empty() || found.empty() ? 1 : 2;
}

// A system CA in the form `TRUSTED CERTIFICATE` can list the roles for which it is trusted.
bool IsDistrustedFor(Usage usage, X509* ca) {
  const int role = usage == Usage::kClientAuth ? X509_TRUST_SSL_CLIENT : X509_TRUST_SSL_SERVER;
  return X509_check_trust(ca, role, 0) == X509_TRUST_REJECTED;
}

bool ChecksTime(X509_STORE_CTX* chain) {
  const X509_VERIFY_PARAM* const how = X509_STORE_CTX_get0_param(chain);
  return (X509_VERIFY_PARAM_get_flags(how) & X509_V_FLAG_NO_CHECK_TIME) == 0;
}

// Returns the trusted certificates with this subject, as OpenSSL compares names.
std::vector<X509Ptr> TrustedWithSubject(X509_STORE_CTX* chain, const X509_NAME* subject) {
  STACK_OF(X509)* const found = X509_STORE_CTX_get1_certs(chain, subject);
  std::vector<X509Ptr> all;
  for (int i = 0; i < sk_X509_num(found); ++i) all.emplace_back(sk_X509_value(found, i));
  sk_X509_free(found);
  return all;
}

// A depth-first search for a valid path from the leaf to a trust anchor.
class PathSearch {
 public:
  PathSearch(X509_STORE_CTX* chain, Usage usage) : chain_(chain), usage_(usage) {}

  ChainResult Run(const std::string& host) {
    X509* const leaf = X509_STORE_CTX_get0_cert(chain_);
    if (auto failure = AddPresented(leaf)) return *failure;
    const STACK_OF(X509)* const others = X509_STORE_CTX_get0_untrusted(chain_);
    for (int i = 0; i < sk_X509_num(others); ++i) {
      if (auto failure = AddPresented(sk_X509_value(others, i))) return *failure;
    }
    if (auto failure = CheckOwnFields(presented_.front())) return *failure;
    if (std::string error = HostError(leaf, host); !error.empty()) return Refused(error);
    if (std::string error = KeyError(leaf); !error.empty()) return Refused(error);

    path_ = {&presented_.front()};
    ChainResult no_path;
    const auto is_leaf = [leaf](X509* trusted) { return X509_cmp(trusted, leaf) == 0; };
    if (absl::c_any_of(Anchors(X509_get_subject_name(leaf)), is_leaf)) {
      CheckCompletePath();
    } else {
      no_path = Extend();
    }
    if (found_) return {};
    return complete_paths_ > 0 ? Refused(WhyNoPathIsValid()) : no_path;
  }

 private:
  struct Candidate {
    X509* x509;
    const Certificate* presented;  // Null for a trust anchor.
  };

  // Go rejects the handshake if it cannot parse a certificate, even one that is not needed.
  std::optional<ChainResult> AddPresented(X509* x509) {
    const auto is_equal = [x509](const Certificate& c) { return X509_cmp(c.x509, x509) == 0; };
    if (absl::c_any_of(presented_, is_equal)) return {};
    StatusOr<Certificate> certificate = Inspect(x509);
    if (!certificate.ok()) return Refused(std::string(certificate.status().message()));
    const EVP_PKEY* const key = X509_get0_pubkey(x509);
    if (key != nullptr && EVP_PKEY_get_base_id(key) == EVP_PKEY_RSA &&
        EVP_PKEY_get_bits(key) > kRsaBitsMax) {
      return Refused(StrCat("x509: RSA key larger than ", kRsaBitsMax, " bits"));
    }
    presented_.push_back(*std::move(certificate));
    return {};
  }

  // Returns the trust anchors that have exactly this subject.
  const std::vector<X509*>& Anchors(const X509_NAME* subject) {
    const auto [entry, is_new] = anchors_.try_emplace(NameBytes(subject));
    if (!is_new) return entry->second;
    for (X509Ptr& trusted : TrustedWithSubject(chain_, subject)) {
      if (NameBytes(X509_get_subject_name(trusted.get())) != entry->first) continue;
      if (IsDistrustedFor(usage_, trusted.get())) continue;
      entry->second.push_back(trusted.get());
      owned_.push_back(std::move(trusted));
    }
    return entry->second;
  }

  // Returns the possible issuers of `child`: first the anchors, and then the presented ones.
  std::vector<Candidate> CandidatesFor(X509* child) {
    const X509_NAME* const issuer = X509_get_issuer_name(child);
    std::vector<Candidate> all;
    for (X509* const anchor : Anchors(issuer)) all.push_back({anchor, nullptr});
    for (size_t i = 1; i < presented_.size(); ++i) {
      const Certificate& one = presented_[i];
      if (NameBytes(X509_get_subject_name(one.x509)) == NameBytes(issuer)) {
        all.push_back({one.x509, &one});
      }
    }
    absl::c_stable_sort(all, [child](const Candidate& a, const Candidate& b) {
      return std::pair(a.presented != nullptr, KeyIdRank(child, a.x509)) <
             std::pair(b.presented != nullptr, KeyIdRank(child, b.x509));
    });
    return all;
  }

  std::optional<ChainResult> CheckOwnFields(const Certificate& certificate) const {
    if (certificate.has_unhandled_critical_extension) {
      return Refused("x509: unhandled critical extension");
    }
    std::string error = ValidityError(certificate, now_);
    if (error.empty() || !ChecksTime(chain_)) return {};
    return ChainResult{Verdict::kExpired, std::move(error)};
  }

  // Checks whether `issuer`, which has signed the last certificate of the path, may continue it.
  std::optional<ChainResult> CheckIssuer(const Certificate& issuer, bool is_anchor) const {
    if (auto failure = CheckOwnFields(issuer)) return failure;
    if (!is_anchor && !issuer.is_ca) {
      return Refused("x509: certificate is not authorized to sign other certificates");
    }
    const auto intermediates = static_cast<int64_t>(path_.size()) - 1;
    if (intermediates > issuer.max_path_length.value_or(intermediates)) {
      return Refused("x509: too many intermediates for path length constraint");
    }
    return {};
  }

  // Tries all continuations of the path until one is valid. Returns the error to report if none of
  // them reaches a trust anchor.
  ChainResult Extend() {
    X509* const child = path_.back()->x509;
    std::optional<ChainResult> last_failure;
    std::string hint;
    for (const Candidate& candidate : CandidatesFor(child)) {
      if (found_) break;
      if (++candidates_tried_ > kCandidatesMax) {
        return Refused(
            "x509: signature check attempts limit reached while verifying certificate chain");
      }
      const auto is_same = [&](const Certificate* c) {
        return IsSameEntity(c->x509, candidate.x509);
      };
      if (absl::c_any_of(path_, is_same)) continue;
      const bool is_anchor = candidate.presented == nullptr;
      const StatusOr<Certificate> anchor = is_anchor ? Inspect(candidate.x509) : Certificate();
      const Certificate* const issuer = is_anchor && anchor.ok() ? &*anchor : candidate.presented;
      const std::string error =
          issuer == nullptr ? std::string(anchor.status().message())
          : issuer->may_sign
              ? SignatureError(child, issuer->x509)
              : "x509: invalid signature: parent certificate cannot sign this kind of certificate";
      if (issuer == nullptr || !error.empty()) {
        if (hint.empty()) hint = Hint(error, candidate.x509);
        continue;
      }
      last_failure = CheckIssuer(*issuer, is_anchor);
      if (last_failure) continue;
      path_.push_back(issuer);
      if (is_anchor) {
        CheckCompletePath();
      } else {
        last_failure = Extend();
      }
      path_.pop_back();
    }
    return last_failure.value_or(ChainResult{
        Verdict::kUnknownAuthority, "x509: certificate signed by unknown authority" + hint});
  }

  static std::string Hint(const std::string& error, X509* candidate) {
    return StrCat(" (possibly because of ", GoQuote(error),
                  " while trying to verify candidate authority certificate ",
                  GoQuote(NameForHint(candidate)), ")");
  }

  // Applies the checks that need the whole path, which ends with a trust anchor.
  void CheckCompletePath() {
    ++complete_paths_;
    std::vector<const PolicyInfo*> policies;
    for (size_t i = path_.size() - 1; i-- > 0;) policies.push_back(&path_[i]->policy);
    const auto allows_usage = [this](const Certificate* c) {
      return usage_ == Usage::kClientAuth ? c->for_clients : c->for_servers;
    };
    if (!HasValidPolicies(policies)) {
      ++invalid_policies_;
    } else if (!absl::c_all_of(path_, allows_usage)) {
      ++incompatible_usages_;
    } else if (std::string violation = PathViolation(); !violation.empty()) {
      if (first_violation_.empty()) first_violation_ = std::move(violation);
    } else {
      found_ = true;
    }
  }

  // The constraints of each CA apply to the names of all certificates before it in the path.
  std::string PathViolation() {
    for (size_t i = 0; i < path_.size(); ++i) {
      const GeneralNames& names = path_[i]->names;
      for (size_t j = i + 1; j < path_.size(); ++j) {
        const std::optional<NameConstraints>& limits = path_[j]->constraints;
        if (!limits) continue;
        comparisons_ += names.size() * (1 + limits->permitted.size() + limits->excluded.size());
        if (comparisons_ > kNameComparisonsMax) return "too many names and constraints";
        if (std::string why = ConstraintViolation(names, *limits); !why.empty()) return why;
      }
    }
    return "";
  }

  std::string WhyNoPathIsValid() const {
    if (!first_violation_.empty()) {
      return "x509: a root or intermediate certificate is not authorized to sign for this name: " +
             first_violation_;
    }
    if (invalid_policies_ == 0) return "x509: certificate specifies an incompatible key usage";
    return StrCat(
        "x509: no valid chains built: ",
        incompatible_usages_ == 0
            ? ""
            : StrCat(incompatible_usages_, " candidate chains with incompatible key usage, "),
        invalid_policies_, " candidate chains with invalid policies");
  }

  X509_STORE_CTX* const chain_;
  const Usage usage_;
  const int64_t now_ =
      std::chrono::floor<std::chrono::seconds>(SystemClock().WallNow().time_since_epoch()).count();
  std::deque<Certificate> presented_;  // The leaf is first.
  std::map<std::string_view, std::vector<X509*>> anchors_;
  std::vector<X509Ptr> owned_;            // Keeps `anchors_` alive.
  std::vector<const Certificate*> path_;  // The leaf is first.

  int candidates_tried_ = 0;
  size_t comparisons_ = 0;
  bool found_ = false;
  // The paths that reached a trust anchor, and why they were invalid.
  int complete_paths_ = 0;
  int invalid_policies_ = 0;
  int incompatible_usages_ = 0;
  std::string first_violation_;
};

}  // namespace

ChainResult VerifyChain(X509_STORE_CTX* chain, Usage usage, const std::string& host) {
  ChainResult result = PathSearch(chain, usage).Run(host);
  ERR_clear_error();
  return result;
}

std::string HostError(X509* leaf, const std::string& host) {
  if (host.empty()) return "";
  const PeerIdentity names = IdentityOf(leaf);
  if (IsGoodFor(names, host)) return "";
  return HostnameError(names, X509_get_ext_by_NID(leaf, NID_subject_alt_name, -1) >= 0, host);
}

// The calls below fail only if memory runs out.

ChainContext::ChainContext(X509_STORE* trusted, const std::vector<X509Ptr>& presented)
    : presented_(sk_X509_new_null()), context_(X509_STORE_CTX_new()) {
  CHECK(presented_ != nullptr && context_ != nullptr && !presented.empty());
  for (const X509Ptr& certificate : presented) {
    CHECK(sk_X509_push(presented_, certificate.get()) > 0);
  }
  CHECK(X509_STORE_CTX_init(context_, trusted, presented.front().get(), presented_) == 1);
}

ChainContext::~ChainContext() {
  X509_STORE_CTX_free(context_);
  sk_X509_free(presented_);
}

StorePtr NewStore(const std::vector<X509Ptr>& cas) {
  StorePtr store(X509_STORE_new());
  CHECK(store != nullptr);
  for (const X509Ptr& ca : cas) CHECK(X509_STORE_add_cert(store.get(), ca.get()) == 1);
  return store;
}

}  // namespace kvorum::tls
