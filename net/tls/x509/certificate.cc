#include "net/tls/x509/certificate.h"

#include <absl/algorithm/container.h>
#include <absl/strings/ascii.h>
#include <absl/time/time.h>
#include <openssl/err.h>

#include <ctime>
#include <memory>
#include <set>

#include "base/strings.h"
#include "base/utf8.h"

namespace kvorum::tls {
namespace {

Status Unparsable(std::string_view why) {
  return absl::InvalidArgumentError(StrCat("x509: ", why));
}

// Returns the decoded extension, or null if it is absent, repeated or malformed.
template <typename T, auto kFree>
std::unique_ptr<T, OpenSslFree<kFree>> Decode(X509* x509, int nid) {
  return std::unique_ptr<T, OpenSslFree<kFree>>(
      static_cast<T*>(X509_get_ext_d2i(x509, nid, nullptr, nullptr)));
}

// Returns the DER contents of the OID, which identify it without a conversion.
std::string OidBytes(const ASN1_OBJECT* oid) {
  return {reinterpret_cast<const char*>(OBJ_get0_data(oid)), OBJ_length(oid)};
}

// Returns nullopt for a missing or negative number.
std::optional<int64_t> CountOf(const ASN1_INTEGER* number) {
  int64_t value = 0;
  if (number == nullptr || ASN1_INTEGER_get_int64(&value, number) != 1 || value < 0) return {};
  return value;
}

// Adds the name, or returns false if Go does not know its type.
bool AddGeneralName(const GENERAL_NAME* name, GeneralNames* names) {
  int type = 0;
  const void* const value = GENERAL_NAME_get0_value(name, &type);
  std::vector<std::string>* const list = type == GEN_DNS     ? &names->dns
                                         : type == GEN_IPADD ? &names->ips
                                         : type == GEN_EMAIL ? &names->emails
                                         : type == GEN_URI   ? &names->uris
                                                             : nullptr;
  if (list != nullptr) list->emplace_back(StringBytes(static_cast<const ASN1_STRING*>(value)));
  return list != nullptr;
}

bool IsValidNameValue(const ASN1_STRING* value) {
  const std::string_view bytes = StringBytes(value);
  const auto only = [&](std::string_view others, bool (*is_allowed)(unsigned char)) {
    return absl::c_all_of(
        bytes, [&](char c) { return is_allowed(c) || others.find(c) != std::string_view::npos; });
  };
  switch (ASN1_STRING_type(value)) {
    case V_ASN1_PRINTABLESTRING:
      return only(" '()+,-./:=?*&", absl::ascii_isalnum);
    case V_ASN1_NUMERICSTRING:
      return only(" ", absl::ascii_isdigit);
    case V_ASN1_IA5STRING:
      return only("", absl::ascii_isascii);
    case V_ASN1_UTF8STRING:
      return IsUtf8(bytes);
    case V_ASN1_BMPSTRING:
    case V_ASN1_T61STRING:
      return true;
    default:
      return false;
  }
}

Status CheckDistinguishedName(const X509_NAME* name) {
  for (int i = 0; i < X509_NAME_entry_count(name); ++i) {
    if (!IsValidNameValue(X509_NAME_ENTRY_get_data(X509_NAME_get_entry(name, i)))) {
      return Unparsable("invalid RDNSequence: invalid attribute value");
    }
  }
  return absl::OkStatus();
}

StatusOr<int64_t> SecondsOf(const ASN1_TIME* bound) {
  std::tm utc{};
  const bool has_fraction = StringBytes(bound).find('.') != std::string_view::npos;
  if (has_fraction || ASN1_TIME_to_tm(bound, &utc) != 1) return Unparsable("malformed validity");
  return timegm(&utc);
}

// A key of an unknown type is no error here, but it cannot verify a signature.
Status CheckKeyEncoding(X509* x509) {
  const unsigned char* key = nullptr;
  int size = 0;
  X509_ALGOR* algorithm = nullptr;
  X509_PUBKEY_get0_param(nullptr, &key, &size, &algorithm, X509_get_X509_PUBKEY(x509));
  const ASN1_OBJECT* oid = nullptr;
  int type = 0;
  const void* parameter = nullptr;
  X509_ALGOR_get0(&oid, &type, &parameter, algorithm);
  const int nid = OBJ_obj2nid(oid);
  if (nid == NID_rsaEncryption) {
    if (type != V_ASN1_NULL) return Unparsable("RSA key missing NULL parameters");
  } else if (nid == NID_X9_62_id_ecPublicKey) {
    if (type != V_ASN1_OBJECT) return Unparsable("invalid ECDSA parameters");
    const int curve = OBJ_obj2nid(static_cast<const ASN1_OBJECT*>(parameter));
    if (curve != NID_secp224r1 && curve != NID_X9_62_prime256v1 && curve != NID_secp384r1 &&
        curve != NID_secp521r1) {
      return Unparsable("unsupported elliptic curve");
    }
    constexpr unsigned char kUncompressed = 4;
    if (size == 0 || key[0] != kUncompressed) return Unparsable("compressed ECDSA public key");
  } else if (nid != NID_ED25519) {
    return absl::OkStatus();
  }
  return X509_get0_pubkey(x509) == nullptr ? Unparsable("malformed public key") : Status();
}

// Adds the subtrees to `names`. Returns false if one has a type that Go does not know.
bool AddSubtrees(const STACK_OF(GENERAL_SUBTREE) * subtrees, GeneralNames* names) {
  bool all_known = true;
  for (int i = 0; i < sk_GENERAL_SUBTREE_num(subtrees); ++i) {
    if (!AddGeneralName(sk_GENERAL_SUBTREE_value(subtrees, i)->base, names)) all_known = false;
  }
  return all_known;
}

// Each of the following functions reads one extension. It returns false if Go would not understand
// all of it, which matters only if the extension is critical.

StatusOr<bool> ReadSans(Certificate* c) {
  const auto all = Decode<GENERAL_NAMES, GENERAL_NAMES_free>(c->x509, NID_subject_alt_name);
  if (!all) return Unparsable("invalid subject alternative names");
  for (int i = 0; i < sk_GENERAL_NAME_num(all.get()); ++i) {
    AddGeneralName(sk_GENERAL_NAME_value(all.get(), i), &c->names);
  }
  RETURN_IF_ERROR(CheckSanSyntax(c->names));
  return c->names.size() > 0;
}

StatusOr<bool> ReadNameConstraints(Certificate* c) {
  const auto decoded =
      Decode<NAME_CONSTRAINTS, NAME_CONSTRAINTS_free>(c->x509, NID_name_constraints);
  if (!decoded) return Unparsable("invalid NameConstraints extension");
  if (sk_GENERAL_SUBTREE_num(decoded->permittedSubtrees) <= 0 &&
      sk_GENERAL_SUBTREE_num(decoded->excludedSubtrees) <= 0) {
    return Unparsable("empty name constraints extension");
  }
  NameConstraints& constraints = c->constraints.emplace();
  const bool permitted_known = AddSubtrees(decoded->permittedSubtrees, &constraints.permitted);
  const bool excluded_known = AddSubtrees(decoded->excludedSubtrees, &constraints.excluded);
  RETURN_IF_ERROR(CheckConstraintSyntax(constraints.permitted));
  RETURN_IF_ERROR(CheckConstraintSyntax(constraints.excluded));
  return permitted_known && excluded_known;
}

StatusOr<bool> ReadBasicConstraints(Certificate* c) {
  const auto decoded =
      Decode<BASIC_CONSTRAINTS, BASIC_CONSTRAINTS_free>(c->x509, NID_basic_constraints);
  if (decoded) c->max_path_length = CountOf(decoded->pathlen);
  if (!decoded || (decoded->pathlen != nullptr && !c->max_path_length)) {
    return Unparsable("invalid basic constraints");
  }
  c->is_ca = decoded->ca != 0;
  return true;
}

StatusOr<bool> ReadExtendedKeyUsage(Certificate* c) {
  const auto usages =
      Decode<EXTENDED_KEY_USAGE, EXTENDED_KEY_USAGE_free>(c->x509, NID_ext_key_usage);
  if (!usages) return Unparsable("invalid extended key usages");
  const int count = sk_ASN1_OBJECT_num(usages.get());
  c->for_clients = c->for_servers = count == 0;
  for (int i = 0; i < count; ++i) {
    const int usage = OBJ_obj2nid(sk_ASN1_OBJECT_value(usages.get(), i));
    if (usage == NID_client_auth || usage == NID_anyExtendedKeyUsage) c->for_clients = true;
    if (usage == NID_server_auth || usage == NID_anyExtendedKeyUsage) c->for_servers = true;
  }
  return true;
}

StatusOr<bool> ReadPolicies(Certificate* c) {
  const auto policies =
      Decode<CERTIFICATEPOLICIES, CERTIFICATEPOLICIES_free>(c->x509, NID_certificate_policies);
  if (!policies) return Unparsable("invalid certificate policies");
  for (int i = 0; i < sk_POLICYINFO_num(policies.get()); ++i) {
    const ASN1_OBJECT* const oid = sk_POLICYINFO_value(policies.get(), i)->policyid;
    if (!c->policy.policies.insert(OidBytes(oid)).second) {
      return Unparsable("invalid certificate policies");
    }
  }
  return true;
}

void FreePolicyMappings(POLICY_MAPPINGS* mappings) {
  sk_POLICY_MAPPING_pop_free(mappings, POLICY_MAPPING_free);
}

StatusOr<bool> ReadPolicyMappings(Certificate* c) {
  const auto mappings = Decode<POLICY_MAPPINGS, FreePolicyMappings>(c->x509, NID_policy_mappings);
  if (!mappings) return Unparsable("invalid policy mappings extension");
  for (int i = 0; i < sk_POLICY_MAPPING_num(mappings.get()); ++i) {
    const POLICY_MAPPING* const one = sk_POLICY_MAPPING_value(mappings.get(), i);
    c->policy.mappings[OidBytes(one->issuerDomainPolicy)].insert(
        OidBytes(one->subjectDomainPolicy));
  }
  return true;
}

StatusOr<bool> ReadPolicyConstraints(Certificate* c) {
  const auto decoded =
      Decode<POLICY_CONSTRAINTS, POLICY_CONSTRAINTS_free>(c->x509, NID_policy_constraints);
  if (!decoded) return Unparsable("invalid policy constraints extension");
  c->policy.require_explicit = CountOf(decoded->requireExplicitPolicy);
  c->policy.inhibit_mapping = CountOf(decoded->inhibitPolicyMapping);
  return true;
}

StatusOr<bool> ReadInhibitAnyPolicy(Certificate* c) {
  const auto decoded = Decode<ASN1_INTEGER, ASN1_INTEGER_free>(c->x509, NID_inhibit_any_policy);
  if (!decoded) return Unparsable("invalid inhibit any policy extension");
  c->policy.inhibit_any = CountOf(decoded.get());
  return true;
}

StatusOr<bool> ReadDistributionPoints(Certificate* c) {
  const auto points =
      Decode<CRL_DIST_POINTS, CRL_DIST_POINTS_free>(c->x509, NID_crl_distribution_points);
  if (!points) return Unparsable("invalid CRL distribution points");
  for (int i = 0; i < sk_DIST_POINT_num(points.get()); ++i) {
    const DIST_POINT_NAME* const name = sk_DIST_POINT_value(points.get(), i)->distpoint;
    // Go accepts only a full name, which is type 0.
    if (name != nullptr && name->type != 0) return Unparsable("invalid CRL distribution point");
  }
  return true;
}

StatusOr<bool> ReadExtension(int nid, bool critical, Certificate* c) {
  const auto non_critical = [critical](std::string_view name) -> StatusOr<bool> {
    if (critical) return Unparsable(StrCat(name, " incorrectly marked critical"));
    return true;
  };
  switch (nid) {
    case NID_subject_alt_name:
      return ReadSans(c);
    case NID_name_constraints:
      return ReadNameConstraints(c);
    case NID_basic_constraints:
      return ReadBasicConstraints(c);
    case NID_ext_key_usage:
      return ReadExtendedKeyUsage(c);
    case NID_certificate_policies:
      return ReadPolicies(c);
    case NID_policy_mappings:
      return ReadPolicyMappings(c);
    case NID_policy_constraints:
      return ReadPolicyConstraints(c);
    case NID_inhibit_any_policy:
      return ReadInhibitAnyPolicy(c);
    case NID_crl_distribution_points:
      return ReadDistributionPoints(c);
    case NID_authority_key_identifier:
      return non_critical("authority key identifier");
    case NID_subject_key_identifier:
      return non_critical("subject key identifier");
    case NID_info_access:
      if (!Decode<AUTHORITY_INFO_ACCESS, AUTHORITY_INFO_ACCESS_free>(c->x509, nid)) {
        return Unparsable("invalid authority info access");
      }
      return non_critical("authority info access");
    default:
      return nid == NID_key_usage;
  }
}

Status ReadExtensions(Certificate* c) {
  std::set<std::string> seen;
  for (int i = 0; i < X509_get_ext_count(c->x509); ++i) {
    const ASN1_OBJECT* const oid = X509_EXTENSION_get_object(X509_get_ext(c->x509, i));
    if (!seen.insert(OidBytes(oid)).second) {
      return Unparsable("certificate contains duplicate extension");
    }
  }
  for (int i = 0; i < X509_get_ext_count(c->x509); ++i) {
    X509_EXTENSION* const extension = X509_get_ext(c->x509, i);
    const bool critical = X509_EXTENSION_get_critical(extension) != 0;
    ASSIGN_OR_RETURN(const bool handled,
                     ReadExtension(OBJ_obj2nid(X509_EXTENSION_get_object(extension)), critical, c));
    if (critical && !handled) c->has_unhandled_critical_extension = true;
  }
  // This covers the key usage and the key identifiers, which OpenSSL decodes by itself.
  if ((X509_get_extension_flags(c->x509) & EXFLAG_INVALID) != 0) {
    return Unparsable("malformed extension");
  }
  return absl::OkStatus();
}

Status CheckBasicFields(X509* x509) {
  const long version = X509_get_version(x509);
  // Go ignores the extensions of older versions, and with them their restrictions.
  if (version < X509_VERSION_1 || version > X509_VERSION_3 ||
      (version != X509_VERSION_3 && X509_get_ext_count(x509) > 0)) {
    return Unparsable("invalid version");
  }
  if (ASN1_STRING_type(X509_get0_serialNumber(x509)) == V_ASN1_NEG_INTEGER) {
    return Unparsable("negative serial number");
  }
  const X509_ALGOR* outer = nullptr;
  X509_get0_signature(nullptr, &outer, x509);
  if (X509_ALGOR_cmp(outer, X509_get0_tbs_sigalg(x509)) != 0) {
    return Unparsable("inner and outer signature algorithm identifiers don't match");
  }
  RETURN_IF_ERROR(CheckDistinguishedName(X509_get_issuer_name(x509)));
  RETURN_IF_ERROR(CheckDistinguishedName(X509_get_subject_name(x509)));
  return CheckKeyEncoding(x509);
}

std::string Rfc3339(int64_t seconds, absl::TimeZone zone) {
  const absl::Time when = absl::FromUnixSeconds(seconds);
  return absl::FormatTime(zone.At(when).offset == 0 ? "%Y-%m-%dT%H:%M:%SZ" : "%Y-%m-%dT%H:%M:%S%Ez",
                          when, zone);
}

}  // namespace

StatusOr<Certificate> Inspect(X509* x509) {
  RETURN_IF_ERROR(CheckBasicFields(x509));
  Certificate c = {.x509 = x509};
  ASSIGN_OR_RETURN(c.not_before, SecondsOf(X509_get0_notBefore(x509)));
  ASSIGN_OR_RETURN(c.not_after, SecondsOf(X509_get0_notAfter(x509)));
  RETURN_IF_ERROR(ReadExtensions(&c));
  // OpenSSL reports all bits as set if the key usage is absent.
  c.may_sign = (c.is_ca || X509_get_version(x509) != X509_VERSION_3) &&
               (X509_get_key_usage(x509) & X509v3_KU_KEY_CERT_SIGN) != 0;
  c.policy.self_issued =
      NameBytes(X509_get_subject_name(x509)) == NameBytes(X509_get_issuer_name(x509));
  return c;
}

std::string_view NameBytes(const X509_NAME* name) {
  const unsigned char* der = nullptr;
  size_t size = 0;
  if (X509_NAME_get0_der(name, &der, &size) != 1) return {};
  return {reinterpret_cast<const char*>(der), size};
}

std::string_view StringBytes(const ASN1_STRING* string) {
  if (string == nullptr) return {};
  return {reinterpret_cast<const char*>(ASN1_STRING_get0_data(string)),
          static_cast<size_t>(ASN1_STRING_length(string))};
}

std::string ValidityError(const Certificate& certificate, int64_t now) {
  const bool early = now < certificate.not_before;
  if (!early && now < certificate.not_after) return "";
  const std::time_t seconds = now;
  std::tm local{};
  localtime_r(&seconds, &local);
  return StrCat(
      "x509: certificate has expired or is not yet valid: current time ",
      Rfc3339(now, absl::FixedTimeZone(static_cast<int>(local.tm_gmtoff))),
      early ? " is before " : " is after ",
      Rfc3339(early ? certificate.not_before : certificate.not_after, absl::UTCTimeZone()));
}

}  // namespace kvorum::tls
