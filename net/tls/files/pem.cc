#include "net/tls/files/pem.h"

#include <openssl/err.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <string_view>
#include <utility>

#include "base/go/go_quote.h"
#include "base/log/log.h"
#include "base/strings.h"
#include "net/tls/files/file_hints.h"
#include "net/tls/files/files.h"
#include "net/tls/files/key_kind.h"
#include "net/tls/files/pem_blocks.h"

namespace kvorum::tls {
namespace {

struct PemFile {
  std::vector<PemBlock> blocks;
  std::string_view why_empty;  // The likely reason why there are no blocks, if it is known.
  size_t broken_blocks = 0;
};

// Returns Go's error text, followed by `hint` if there is one.
Status Explained(std::string_view error, std::string_view hint) {
  return absl::InvalidArgumentError(StrCat(error, hint.empty() ? "" : ": ", hint));
}

StatusOr<PemFile> ReadPem(const std::string& file, bool warn = true) {
  ASSIGN_OR_RETURN(std::string text, ReadWholeFile(file));
  PemBlocks blocks = ParsePem(text);
  const std::string_view why_empty = blocks.whole.empty() ? WhyNotPem(text) : "";
  OPENSSL_cleanse(text.data(), text.size());  // The text may contain a private key.
  if (warn && !blocks.broken.empty()) {
    LOG_WARN("skipping broken PEM blocks", {"path", file}, {"first-line", blocks.broken.front()},
             {"count", blocks.broken.size()});
  }
  return PemFile{std::move(blocks.whole), why_empty, blocks.broken.size()};
}

// Formats the block types as Go prints a slice of strings.
std::string TypesOf(const std::vector<PemBlock>& blocks) {
  std::string text = "[";
  for (const PemBlock& block : blocks) text += (text.size() > 1 ? " " : "") + block.type;
  return text + "]";
}

bool IsKey(const PemBlock& block) {
  return block.type == "PRIVATE KEY" || block.type.ends_with(" PRIVATE KEY");
}

StatusOr<X509Ptr> ParseCertificate(const std::string& der) {
  const auto* at = reinterpret_cast<const unsigned char*>(der.data());
  X509Ptr certificate(d2i_X509(nullptr, &at, static_cast<long>(der.size())));
  ERR_clear_error();
  if (!certificate) return absl::InvalidArgumentError("x509: malformed certificate");
  // This makes OpenSSL cache the extensions now, so that threads can share the object read-only.
  if (X509_check_purpose(certificate.get(), -1, 0) != 1) {
    return absl::InvalidArgumentError("x509: malformed extension");
  }
  if (at != reinterpret_cast<const unsigned char*>(der.data()) + der.size()) {
    return absl::InvalidArgumentError("x509: trailing data");
  }
  return certificate;
}

StatusOr<std::vector<X509Ptr>> ParseChain(const PemFile& file) {
  const std::vector<PemBlock>& blocks = file.blocks;
  std::vector<X509Ptr> chain;
  for (const PemBlock& block : blocks) {
    if (block.type != "CERTIFICATE") continue;
    ASSIGN_OR_RETURN(X509Ptr certificate, ParseCertificate(block.der));
    chain.push_back(std::move(certificate));
  }
  if (!chain.empty()) return chain;
  if (blocks.empty()) {
    return Explained("tls: failed to find any PEM data in certificate input", file.why_empty);
  }
  if (blocks.size() == 1 && blocks[0].type.ends_with("PRIVATE KEY")) {
    return absl::InvalidArgumentError(
        "tls: failed to find certificate PEM data in certificate input, but did find a private "
        "key; PEM inputs may have been switched");
  }
  return absl::InvalidArgumentError(
      "tls: failed to find \"CERTIFICATE\" PEM block in certificate input after skipping PEM "
      "blocks of the following types: " +
      TypesOf(blocks));
}

std::string_view WhyNotAKey(const PemBlock& block) {
  if (block.encrypted) return kEncryptedKeyHint;
  return block.type == "OPENSSH PRIVATE KEY" ? "the file is an OpenSSH key, not a TLS key" : "";
}

StatusOr<KeyPtr> ParseKey(PemFile file) {
  std::vector<PemBlock>& blocks = file.blocks;
  for (PemBlock& block : blocks) {
    if (!IsKey(block)) continue;
    const auto* at = reinterpret_cast<const unsigned char*>(block.der.data());
    KeyPtr key(d2i_AutoPrivateKey(nullptr, &at, static_cast<long>(block.der.size())));
    OPENSSL_cleanse(block.der.data(), block.der.size());
    ERR_clear_error();
    if (!key) return Explained("tls: failed to parse private key", WhyNotAKey(block));
    return key;
  }
  if (blocks.empty()) {
    return Explained("tls: failed to find any PEM data in key input", file.why_empty);
  }
  if (blocks.size() == 1 && blocks[0].type == "CERTIFICATE") {
    return absl::InvalidArgumentError(
        "tls: found a certificate rather than a key in the PEM for the private key");
  }
  return absl::InvalidArgumentError(
      "tls: failed to find PEM block with type ending in \"PRIVATE KEY\" in key input after "
      "skipping PEM blocks of the following types: " +
      TypesOf(blocks));
}

std::string_view WhyNoMatch(const KeyPair& pair) {
  const bool later = std::any_of(pair.chain.begin(), pair.chain.end(), [&](const X509Ptr& other) {
    return X509_check_private_key(other.get(), pair.key.get()) == 1;
  });
  ERR_clear_error();
  return later ? "the key belongs to a later certificate in the file, which must come first" : "";
}

Status CheckPair(const KeyPair& pair) {
  EVP_PKEY* const public_key = X509_get0_pubkey(pair.leaf.get());
  const int kind = KeyKindOf(public_key);
  if (kind != EVP_PKEY_RSA && kind != EVP_PKEY_EC && kind != EVP_PKEY_ED25519 && !IsMlDsa(kind)) {
    return absl::InvalidArgumentError("tls: unknown public key algorithm");
  }
  if (kind != KeyKindOf(pair.key.get())) {
    return Explained("tls: private key type does not match public key type", WhyNoMatch(pair));
  }
  const bool equal = EVP_PKEY_eq(public_key, pair.key.get()) == 1;
  ERR_clear_error();
  if (!equal) return Explained("tls: private key does not match public key", WhyNoMatch(pair));
  return absl::OkStatus();
}

// Explains why `bad`, one of `blocks`, cannot be in a CA file.
std::string WhyNotACaFile(const std::vector<PemBlock>& blocks, const PemBlock& bad) {
  const auto is_certificate = [](const PemBlock& block) { return block.type == "CERTIFICATE"; };
  if (is_certificate(bad)) return "";
  if (std::none_of(blocks.begin(), blocks.end(), is_certificate)) {
    return "the CA file contains no certificates, only PEM blocks of the types " + TypesOf(blocks);
  }
  return "the CA file must contain only certificates, but has a block of type " + GoQuote(bad.type);
}

std::string_view WhyNotACrl(std::string_view contents) {
  if (contents.empty()) return "the file is empty";
  if (contents.find("-----BEGIN X509 CRL-----") != std::string_view::npos) {
    return "the CRL must be DER, not PEM; convert it with `openssl crl -outform DER`";
  }
  return "";
}

}  // namespace

StatusOr<KeyPair> LoadKeyPair(const std::string& cert_file, const std::string& key_file,
                              size_t* broken_blocks) {
  ASSIGN_OR_RETURN(const PemFile cert_pem, ReadPem(cert_file));
  if (broken_blocks != nullptr) *broken_blocks = cert_pem.broken_blocks;
  ASSIGN_OR_RETURN(PemFile key_pem, ReadPem(key_file));
  ASSIGN_OR_RETURN(std::vector<X509Ptr> chain, ParseChain(cert_pem));
  KeyPair pair;
  ASSIGN_OR_RETURN(pair.key, ParseKey(std::move(key_pem)));
  pair.leaf = std::move(chain.front());
  chain.erase(chain.begin());
  pair.chain = std::move(chain);
  RETURN_IF_ERROR(CheckPair(pair));
  return pair;
}

StatusOr<std::vector<X509Ptr>> LoadCertificates(const std::string& file) {
  ASSIGN_OR_RETURN(PemFile pem, ReadPem(file, /*warn=*/false));
  for (PemBlock& block : pem.blocks) {
    // LoadCaBundle ignores block types, so it also trusts a certificate with this obsolete one.
    if (block.type == "X509 CERTIFICATE") block.type = "CERTIFICATE";
  }
  StatusOr<std::vector<X509Ptr>> certificates = ParseChain(pem);
  // The file may also contain the private key.
  for (PemBlock& block : pem.blocks) OPENSSL_cleanse(block.der.data(), block.der.size());
  return certificates;
}

StatusOr<std::vector<X509Ptr>> ParseCertificates(std::string_view pem) {
  return ParseChain({.blocks = ParsePem(pem).whole});
}

StatusOr<std::vector<X509Ptr>> LoadCaBundle(const std::string& file, size_t* broken_blocks) {
  ASSIGN_OR_RETURN(const PemFile pem, ReadPem(file));
  if (broken_blocks != nullptr) *broken_blocks = pem.broken_blocks;
  if (pem.blocks.empty()) {
    LOG_WARN("the CA file contains no certificates", {"path", file},
             {"cause", pem.why_empty.empty() ? "the file is not PEM" : pem.why_empty});
  }
  std::vector<X509Ptr> all;
  for (const PemBlock& block : pem.blocks) {
    StatusOr<X509Ptr> certificate = ParseCertificate(block.der);
    if (!certificate.ok()) {
      return Explained(ToStd(certificate.status().message()), WhyNotACaFile(pem.blocks, block));
    }
    all.push_back(*std::move(certificate));
  }
  return all;
}

std::string SerialBytes(const ASN1_INTEGER* serial) {
  const std::string_view bytes(reinterpret_cast<const char*>(ASN1_STRING_get0_data(serial)),
                               static_cast<size_t>(ASN1_STRING_length(serial)));
  const size_t first = bytes.find_first_not_of('\0');
  return std::string(first == std::string_view::npos ? std::string_view() : bytes.substr(first));
}

StatusOr<std::set<std::string>> LoadRevokedSerials(const std::string& file) {
  ASSIGN_OR_RETURN(const std::string der, ReadWholeFile(file));
  const auto* at = reinterpret_cast<const unsigned char*>(der.data());
  const CrlPtr list(d2i_X509_CRL(nullptr, &at, static_cast<long>(der.size())));
  ERR_clear_error();
  if (!list) return Explained("x509: malformed crl", WhyNotACrl(der));
  std::set<std::string> serials;
  const STACK_OF(X509_REVOKED)* const revoked = X509_CRL_get_REVOKED(list.get());
  for (int i = 0; i < sk_X509_REVOKED_num(revoked); ++i) {
    serials.insert(SerialBytes(X509_REVOKED_get0_serialNumber(sk_X509_REVOKED_value(revoked, i))));
  }
  return serials;
}

}  // namespace kvorum::tls
