#include "server/auth/jwt_key.h"

#include <openssl/ec.h>
#include <openssl/err.h>
#include <openssl/hmac.h>
#include <openssl/rsa.h>

#include <algorithm>
#include <array>
#include <iterator>
#include <utility>

#include "base/constant_time.h"
#include "base/strings.h"
#include "net/tls/files/file_hints.h"
#include "net/tls/files/pem_blocks.h"

namespace kvorum::server {
namespace {

using MdContextPtr = std::unique_ptr<EVP_MD_CTX, tls::OpenSslFree<EVP_MD_CTX_free>>;
using EcdsaPtr = std::unique_ptr<ECDSA_SIG, tls::OpenSslFree<ECDSA_SIG_free>>;

const unsigned char* Bytes(std::string_view text) {
  return reinterpret_cast<const unsigned char*>(text.data());
}
unsigned char* Bytes(std::string& text) { return reinterpret_cast<unsigned char*>(text.data()); }

}  // namespace

struct JwtMethod {
  enum class Family { kRsa, kRsaPss, kEcdsa, kEd25519, kHmac };

  std::string_view name;
  Family family;
  const EVP_MD* (*hash)() = nullptr;  // Null for Ed25519, which has a built-in hash.
  std::string_view curve = {};        // OpenSSL's name
  int coordinate_bytes = 0;           // Size of each half of an ECDSA signature.
};

namespace {

using Family = JwtMethod::Family;

constexpr JwtMethod kMethods[] = {
    {"RS256", Family::kRsa, EVP_sha256},
    {"RS384", Family::kRsa, EVP_sha384},
    {"RS512", Family::kRsa, EVP_sha512},
    {"PS256", Family::kRsaPss, EVP_sha256},
    {"PS384", Family::kRsaPss, EVP_sha384},
    {"PS512", Family::kRsaPss, EVP_sha512},
    {"ES256", Family::kEcdsa, EVP_sha256, "prime256v1", 32},
    {"ES384", Family::kEcdsa, EVP_sha384, "secp384r1", 48},
    {"ES512", Family::kEcdsa, EVP_sha512, "secp521r1", 66},
    {"EdDSA", Family::kEd25519},
    {"HS256", Family::kHmac, EVP_sha256},
    {"HS384", Family::kHmac, EVP_sha384},
    {"HS512", Family::kHmac, EVP_sha512},
};

// --- Keys ---

constexpr int kRsaBitsMin = 1024;  // Same as in Go's standard library.

std::string_view KeyName(Family family) {
  return family == Family::kEcdsa ? "ECDSA" : family == Family::kEd25519 ? "Ed25519" : "RSA";
}

int KeyKind(Family family) {
  return family == Family::kEcdsa     ? EVP_PKEY_EC
         : family == Family::kEd25519 ? EVP_PKEY_ED25519
                                      : EVP_PKEY_RSA;
}

tls::KeyPtr ParsePrivate(const std::string& der) {
  const unsigned char* at = Bytes(std::string_view(der));
  return tls::KeyPtr(d2i_AutoPrivateKey(nullptr, &at, static_cast<long>(der.size())));
}

tls::KeyPtr ParsePublic(const std::string& der) {
  const auto size = static_cast<long>(der.size());
  const unsigned char* at = Bytes(std::string_view(der));
  if (tls::KeyPtr key(d2i_PUBKEY(nullptr, &at, size)); key) return key;
  at = Bytes(std::string_view(der));
  if (const tls::X509Ptr certificate(d2i_X509(nullptr, &at, size)); certificate) {
    return tls::KeyPtr(X509_get_pubkey(certificate.get()));
  }
  at = Bytes(std::string_view(der));
  return tls::KeyPtr(d2i_PublicKey(EVP_PKEY_RSA, nullptr, &at, size));
}

// Returns the first block that is a key, because `openssl ecparam -genkey` writes the curve first.
StatusOr<tls::KeyPtr> FindKey(const JwtMethod& method, std::string_view pem,
                              tls::KeyPtr (*parse)(const std::string&), std::string_view kind) {
  tls::PemBlocks blocks = tls::ParsePem(pem);
  if (blocks.whole.empty()) {
    return absl::InvalidArgumentError("invalid key: Key must be a PEM encoded PKCS1 or PKCS8 key");
  }
  tls::KeyPtr key;
  for (tls::PemBlock& block : blocks.whole) {
    if (!key) key = parse(block.der);
    OPENSSL_cleanse(block.der.data(), block.der.size());
  }
  ERR_clear_error();
  if (!key || EVP_PKEY_get_base_id(key.get()) != KeyKind(method.family)) {
    std::string error = StrCat("key is not a valid ", KeyName(method.family), " ", kind, " key");
    if (!key && blocks.whole.back().encrypted) StrAppend(&error, ": ", tls::kEncryptedKeyHint);
    return absl::InvalidArgumentError(error);
  }
  return key;
}

Status CheckSize(const JwtMethod& method, const EVP_PKEY* key) {
  if (method.family == Family::kRsa || method.family == Family::kRsaPss) {
    if (EVP_PKEY_get_bits(key) >= kRsaBitsMin) return absl::OkStatus();
    return absl::InvalidArgumentError(
        StrCat("key is invalid: RSA keys must have at least ", kRsaBitsMin, " bits"));
  }
  if (method.family != Family::kEcdsa) return absl::OkStatus();
  std::array<char, 64> name = {};
  size_t length = 0;
  const bool named = EVP_PKEY_get_group_name(key, name.data(), name.size(), &length) == 1;
  ERR_clear_error();
  if (named && method.curve == name.data()) return absl::OkStatus();
  return absl::InvalidArgumentError(
      StrCat("key is invalid: ", method.name, " requires the curve ", method.curve));
}

// --- Signatures ---

// OpenSSL encodes the ECDSA pair (r, s) as DER, whereas a JWT concatenates them at a fixed size.
std::string RawOfDer(std::string_view der, int coordinate_bytes) {
  const unsigned char* at = Bytes(der);
  const EcdsaPtr pair(d2i_ECDSA_SIG(nullptr, &at, static_cast<long>(der.size())));
  std::string raw(2 * static_cast<size_t>(coordinate_bytes), '\0');
  if (!pair || BN_bn2binpad(ECDSA_SIG_get0_r(pair.get()), Bytes(raw), coordinate_bytes) < 0 ||
      BN_bn2binpad(ECDSA_SIG_get0_s(pair.get()), Bytes(raw) + coordinate_bytes, coordinate_bytes) <
          0) {
    return "";
  }
  return raw;
}

std::string DerOfRaw(std::string_view raw, int coordinate_bytes) {
  const EcdsaPtr pair(ECDSA_SIG_new());
  BIGNUM* const r = BN_bin2bn(Bytes(raw), coordinate_bytes, nullptr);
  BIGNUM* const s = BN_bin2bn(Bytes(raw) + coordinate_bytes, coordinate_bytes, nullptr);
  if (!pair || ECDSA_SIG_set0(pair.get(), r, s) != 1) {  // On success, `pair` owns r and s.
    BN_free(r);
    BN_free(s);
    return "";
  }
  unsigned char* der = nullptr;
  const int size = i2d_ECDSA_SIG(pair.get(), &der);  // Allocates `der`.
  std::string copy(reinterpret_cast<const char*>(der), static_cast<size_t>(std::max(size, 0)));
  OPENSSL_free(der);
  return copy;
}

// `salt` is OpenSSL's PSS salt length setting.
bool SetPadding(Family family, EVP_PKEY_CTX* options, int salt) {
  return family != Family::kRsaPss ||
         (EVP_PKEY_CTX_set_rsa_padding(options, RSA_PKCS1_PSS_PADDING) == 1 &&
          EVP_PKEY_CTX_set_rsa_pss_saltlen(options, salt) == 1);
}

const EVP_MD* HashOf(const JwtMethod& method) {
  return method.hash == nullptr ? nullptr : method.hash();
}

// Mac and SignWith return an empty string on failure.
std::string Mac(const JwtMethod& method, const std::string& secret, std::string_view text) {
  std::string mac(EVP_MAX_MD_SIZE, '\0');
  unsigned size = 0;
  if (HMAC(method.hash(), secret.data(), static_cast<int>(secret.size()), Bytes(text), text.size(),
           Bytes(mac), &size) == nullptr) {
    return "";
  }
  mac.resize(size);
  return mac;
}

std::string SignWith(EVP_PKEY* key, const JwtMethod& method, std::string_view text) {
  const MdContextPtr context(EVP_MD_CTX_new());
  EVP_PKEY_CTX* options = nullptr;  // Owned by `context`.
  size_t size = 0;                  // First the maximum size, then the actual size.
  if (!context || EVP_DigestSignInit(context.get(), &options, HashOf(method), nullptr, key) != 1 ||
      !SetPadding(method.family, options, RSA_PSS_SALTLEN_DIGEST) ||
      EVP_DigestSign(context.get(), nullptr, &size, Bytes(text), text.size()) != 1) {
    return "";
  }
  std::string signature(size, '\0');
  if (EVP_DigestSign(context.get(), Bytes(signature), &size, Bytes(text), text.size()) != 1) {
    return "";
  }
  signature.resize(size);
  return method.family == Family::kEcdsa ? RawOfDer(signature, method.coordinate_bytes) : signature;
}

bool VerifyWith(EVP_PKEY* key, const JwtMethod& method, std::string_view text,
                std::string_view signature) {
  const MdContextPtr context(EVP_MD_CTX_new());
  EVP_PKEY_CTX* options = nullptr;
  // Accepts any salt length, because some issuers use the maximum.
  return context &&
         EVP_DigestVerifyInit(context.get(), &options, HashOf(method), nullptr, key) == 1 &&
         SetPadding(method.family, options, RSA_PSS_SALTLEN_AUTO) &&
         EVP_DigestVerify(context.get(), Bytes(signature), signature.size(), Bytes(text),
                          text.size()) == 1;
}

}  // namespace

const JwtMethod* JwtKey::FindMethod(std::string_view name) {
  const auto it = std::find_if(std::begin(kMethods), std::end(kMethods),
                               [name](const JwtMethod& method) { return method.name == name; });
  return it == std::end(kMethods) ? nullptr : it;
}

StatusOr<std::unique_ptr<JwtKey>> JwtKey::New(const JwtMethod* method, std::string_view private_key,
                                              std::string_view public_key) {
  std::unique_ptr<JwtKey> made(new JwtKey(method));
  made->can_sign_ = !private_key.empty();
  const bool is_secret = method->family == Family::kHmac;
  if (private_key.empty() && (public_key.empty() || is_secret)) {
    return absl::InvalidArgumentError("auth: missing key data");
  }
  if (is_secret) {
    made->secret_ = private_key;
    if (made->Sign("x").ok()) return made;
    return absl::InvalidArgumentError(
        "auth: OpenSSL cannot sign with the secret; a FIPS provider requires 14 bytes");
  }
  if (!private_key.empty()) {
    ASSIGN_OR_RETURN(made->key_, FindKey(*method, private_key, ParsePrivate, "private"));
  }
  if (!public_key.empty()) {
    ASSIGN_OR_RETURN(tls::KeyPtr key, FindKey(*method, public_key, ParsePublic, "public"));
    if (made->key_ && EVP_PKEY_eq(key.get(), made->key_.get()) != 1) {
      return absl::InvalidArgumentError("auth: public and private keys don't match");
    }
    if (!made->key_) made->key_ = std::move(key);
  }
  RETURN_IF_ERROR(CheckSize(*method, made->key_.get()));
  // Signs once at startup, so that an RSA key too short for the hash does not fail every login.
  if (made->can_sign_) {
    const StatusOr<std::string> signature = made->Sign("x");
    if (!signature.ok() || !made->Verify("x", *signature)) {
      return absl::InvalidArgumentError("key is invalid");
    }
  }
  return made;
}

JwtKey::~JwtKey() { OPENSSL_cleanse(secret_.data(), secret_.size()); }

std::string_view JwtKey::algorithm() const { return method_.name; }

StatusOr<std::string> JwtKey::Sign(std::string_view text) const {
  std::string signature = method_.family == Family::kHmac ? Mac(method_, secret_, text)
                                                          : SignWith(key_.get(), method_, text);
  ERR_clear_error();
  if (signature.empty()) return absl::InternalError("OpenSSL failed to sign the token");
  return signature;
}

bool JwtKey::Verify(std::string_view text, std::string_view signature) const {
  if (method_.family == Family::kHmac) {
    const std::string mac = Mac(method_, secret_, text);
    return !mac.empty() && ConstantTimeEquals(mac, signature);
  }
  std::string der;
  if (method_.family == Family::kEcdsa) {
    if (signature.size() != 2 * static_cast<size_t>(method_.coordinate_bytes)) return false;
    der = DerOfRaw(signature, method_.coordinate_bytes);
    signature = der;
  }
  const bool valid = VerifyWith(key_.get(), method_, text, signature);
  ERR_clear_error();
  return valid;
}

}  // namespace kvorum::server
