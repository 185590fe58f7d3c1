#pragma once
// Keys for tests of signed tokens, made when they run, as PEM.

#include <openssl/pem.h>

#include <string>
#include <vector>

#include "base/check.h"
#include "net/tls/openssl_ptr.h"

namespace kvorum::server {

// The text that `write` puts into a BIO.
template <typename Write>
std::string PemOf(Write write) {
  const tls::BioPtr bio(BIO_new(BIO_s_mem()));
  CHECK_EQ(write(bio.get()), 1);
  char* data = nullptr;
  const long size = BIO_get_mem_data(bio.get(), &data);
  return std::string(data, static_cast<size_t>(size));
}

// PKCS#8, and PKIX.
inline std::string PrivatePem(EVP_PKEY* key) {
  return PemOf([key](BIO* bio) {
    return PEM_write_bio_PrivateKey(bio, key, nullptr, nullptr, 0, nullptr, nullptr);
  });
}
inline std::string PublicPem(EVP_PKEY* key) {
  return PemOf([key](BIO* bio) { return PEM_write_bio_PUBKEY(bio, key); });
}

// PKCS#1 or SEC 1.
inline std::string TraditionalPem(EVP_PKEY* key) {
  return PemOf([key](BIO* bio) {
    return PEM_write_bio_PrivateKey_traditional(bio, key, nullptr, nullptr, 0, nullptr, nullptr);
  });
}
inline std::string Pkcs1PublicPem(EVP_PKEY* key) {
  unsigned char* der = nullptr;
  const int size = i2d_PublicKey(key, &der);
  CHECK_GT(size, 0);
  std::string pem = PemOf(
      [&](BIO* bio) { return PEM_write_bio(bio, "RSA PUBLIC KEY", "", der, size) > 0 ? 1 : 0; });
  OPENSSL_free(der);
  return pem;
}

inline std::string EncryptedPem(EVP_PKEY* key) {
  return PemOf([key](BIO* bio) {
    unsigned char password[] = "x";
    return PEM_write_bio_PrivateKey(bio, key, EVP_aes_256_cbc(), password, 1, nullptr, nullptr);
  });
}

struct TestKey {
  std::string method;
  std::string private_pem;  // or the secret
  std::string public_pem;
};

// One for each signing method.
inline std::vector<TestKey> KeysOfAllMethods() {
  std::vector<TestKey> keys;
  const auto add = [&keys](EVP_PKEY* key, std::initializer_list<const char*> methods) {
    const tls::KeyPtr owned(key);
    for (const char* method : methods) keys.push_back({method, PrivatePem(key), PublicPem(key)});
  };
  add(EVP_RSA_gen(2048), {"RS256", "RS384", "RS512", "PS256", "PS384", "PS512"});
  add(EVP_EC_gen("P-256"), {"ES256"});
  add(EVP_EC_gen("P-384"), {"ES384"});
  add(EVP_EC_gen("P-521"), {"ES512"});
  add(EVP_PKEY_Q_keygen(nullptr, nullptr, "ED25519"), {"EdDSA"});
  for (const char* method : {"HS256", "HS384", "HS512"}) keys.push_back({method, "a secret\n", ""});
  return keys;
}

}  // namespace kvorum::server
