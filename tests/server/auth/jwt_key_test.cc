#include "server/auth/jwt_key.h"

#include <gtest/gtest.h>
#include <openssl/pem.h>

#include <vector>

#include "net/tls/files/file_hints.h"
#include "tests/server/auth/test_keys.h"
#include "tests/testing/certificates.h"
#include "tests/testing/expect_ok.h"
#include "tests/testing/no_openssl_algorithms.h"

namespace kvorum::server {
namespace {

StatusOr<std::unique_ptr<JwtKey>> Make(std::string_view method, std::string_view private_key,
                                       std::string_view public_key = "") {
  return JwtKey::New(JwtKey::FindMethod(method), private_key, public_key);
}

std::string Refusal(std::string_view method, std::string_view private_key,
                    std::string_view public_key = "") {
  const auto key = Make(method, private_key, public_key);
  EXPECT_CODE(kInvalidArgument, key) << method;
  return std::string(key.status().message());
}

TEST(JwtKeyTest, RefusesASecretThatOpenSslRejects) {
  const NoOpenSslAlgorithms refusal;
  EXPECT_TRUE(Refusal("HS256", "short").ends_with("requires 14 bytes"));
}

TEST(JwtKeyTest, EachMethodVerifiesItsOwnSignatures) {
  for (const TestKey& test : KeysOfAllMethods()) {
    SCOPED_TRACE(test.method);
    ASSERT_OK_AND_ASSIGN(const auto signer, Make(test.method, test.private_pem));
    EXPECT_EQ(signer->algorithm(), test.method);
    EXPECT_TRUE(signer->can_sign());
    ASSERT_OK_AND_ASSIGN(const std::string signature, signer->Sign("text"));
    EXPECT_TRUE(signer->Verify("text", signature));
    EXPECT_FALSE(signer->Verify("texu", signature));
    for (const size_t at : {size_t{0}, signature.size() / 2, signature.size() - 1}) {
      std::string other = signature;
      other[at] = static_cast<char>(other[at] ^ 1);
      EXPECT_FALSE(signer->Verify("text", other)) << at;
    }
    for (const size_t size : {size_t{0}, size_t{1}, signature.size() / 2, signature.size() - 1}) {
      EXPECT_FALSE(signer->Verify("text", signature.substr(0, size))) << size;
    }
    EXPECT_FALSE(signer->Verify("text", signature + "x"));
    EXPECT_FALSE(signer->Verify("text", std::string(signature.size(), '\0')));
    if (test.public_pem.empty()) continue;
    ASSERT_OK_AND_ASSIGN(const auto reader, Make(test.method, "", test.public_pem));
    EXPECT_FALSE(reader->can_sign());
    EXPECT_TRUE(reader->Verify("text", signature));
    EXPECT_OK(Make(test.method, test.private_pem, test.public_pem));
  }
}

TEST(JwtKeyTest, AcceptsAllKeyFormats) {
  const tls::KeyPtr rsa(EVP_RSA_gen(2048));
  const tls::KeyPtr ec(EVP_EC_gen("P-256"));
  EXPECT_OK(Make("RS256", TraditionalPem(rsa.get()), PublicPem(rsa.get())));
  EXPECT_OK(Make("RS256", PrivatePem(rsa.get()), Pkcs1PublicPem(rsa.get())));
  EXPECT_OK(Make("ES256", TraditionalPem(ec.get()), PublicPem(ec.get())));
  EXPECT_OK(Make("ES256",
                 "-----BEGIN EC PARAMETERS-----\nBggqhkjOPQMBBw==\n-----END EC PARAMETERS-----\n" +
                     TraditionalPem(ec.get())))
      << "as openssl ecparam -genkey writes it";
  const CertificateAuthority authority("ca");
  for (const auto& [kind, method] :
       {std::pair(KeyKind::kRsa2048, "PS256"), std::pair(KeyKind::kEcP256, "ES256"),
        std::pair(KeyKind::kEd25519, "EdDSA")}) {
    const CertificatePair pair = authority.Issue({.common_name = "m", .key = kind});
    EXPECT_OK(Make(method, pair.key_pem, pair.cert_pem)) << method;
  }
}

TEST(JwtKeyTest, RejectsUnusableKeys) {
  const tls::KeyPtr rsa(EVP_RSA_gen(2048));
  const tls::KeyPtr ec(EVP_EC_gen("P-256"));
  const tls::KeyPtr ed(EVP_PKEY_Q_keygen(nullptr, nullptr, "ED25519"));
  EXPECT_EQ(JwtKey::FindMethod("none"), nullptr);
  EXPECT_EQ(JwtKey::FindMethod(""), nullptr);
  EXPECT_EQ(JwtKey::FindMethod("rs256"), nullptr);

  EXPECT_EQ(Refusal("RS256", ""), "auth: missing key data");
  EXPECT_EQ(Refusal("HS256", "", "x"), "auth: missing key data");
  constexpr char kNotPem[] = "invalid key: Key must be a PEM encoded PKCS1 or PKCS8 key";
  EXPECT_EQ(Refusal("RS256", "x"), kNotPem);
  EXPECT_EQ(Refusal("ES256", "", "x"), kNotPem);
  EXPECT_EQ(Refusal("RS256", PrivatePem(ec.get())), "key is not a valid RSA private key");
  EXPECT_EQ(Refusal("ES256", PrivatePem(rsa.get())), "key is not a valid ECDSA private key");
  EXPECT_EQ(Refusal("EdDSA", PrivatePem(rsa.get())), "key is not a valid Ed25519 private key");
  EXPECT_EQ(Refusal("EdDSA", "", PublicPem(ec.get())), "key is not a valid Ed25519 public key");
  EXPECT_EQ(Refusal("RS256", PublicPem(rsa.get())), "key is not a valid RSA private key");
  EXPECT_EQ(Refusal("RS256", "", PrivatePem(rsa.get())), "key is not a valid RSA public key");
  EXPECT_EQ(Refusal("EdDSA", EncryptedPem(ed.get())),
            "key is not a valid Ed25519 private key: " + std::string(tls::kEncryptedKeyHint));

  constexpr char kNoPair[] = "auth: public and private keys don't match";
  EXPECT_EQ(
      Refusal("RS256", PrivatePem(rsa.get()), PublicPem(tls::KeyPtr(EVP_RSA_gen(2048)).get())),
      kNoPair);
  EXPECT_EQ(
      Refusal("ES256", PrivatePem(ec.get()), PublicPem(tls::KeyPtr(EVP_EC_gen("P-256")).get())),
      kNoPair);
  EXPECT_EQ(Refusal("ES384", PrivatePem(ec.get())),
            "key is invalid: ES384 requires the curve secp384r1");
  EXPECT_EQ(Refusal("ES512", "", PublicPem(ec.get())),
            "key is invalid: ES512 requires the curve secp521r1");
  const tls::KeyPtr tiny(EVP_RSA_gen(512));
  EXPECT_EQ(Refusal("RS256", "", PublicPem(tiny.get())),
            "key is invalid: RSA keys must have at least 1024 bits");
  const tls::KeyPtr small(EVP_RSA_gen(1024));
  EXPECT_OK(Make("RS512", PrivatePem(small.get())));
  EXPECT_EQ(Refusal("PS512", PrivatePem(small.get())), "key is invalid")
      << "too short for the salt";
}

}  // namespace
}  // namespace kvorum::server
