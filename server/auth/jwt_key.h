#pragma once
// JwtKey is a JWT signing method (RFC 7518, 8037) together with its key.
//
//   RS256 RS384 RS512  RSA with PKCS#1 padding    ES256 ES384 ES512  ECDSA on P-256, P-384, P-521
//   PS256 PS384 PS512  RSA with PSS padding       HS256 HS384 HS512  HMAC with a secret
//   EdDSA              Ed25519
//
// Keys are in PEM format. A private key is PKCS#1, SEC 1 or PKCS#8, and a public key is PKCS#1,
// PKIX or a certificate. An HMAC secret is the entire file, including any trailing newline.
//
// Thread-safe. The error texts are those of etcd and golang-jwt.

#include <memory>
#include <string>
#include <string_view>

#include "base/status.h"
#include "net/tls/openssl_ptr.h"

namespace kvorum::server {

struct JwtMethod;

class JwtKey {
 public:
  // Returns null for an unknown method, including "none".
  static const JwtMethod* FindMethod(std::string_view name);

  // Creates a key from the contents of the key files, where an empty string means no file. Without
  // a private key, the result can only verify. Returns InvalidArgument if the key is missing or
  // does not suit the method, or if the two keys are not a pair.
  static StatusOr<std::unique_ptr<JwtKey>> New(const JwtMethod* method,
                                               std::string_view private_key,
                                               std::string_view public_key);
  ~JwtKey();

  std::string_view algorithm() const;
  bool can_sign() const { return can_sign_; }

  // Returns the raw signature. Fails only if memory runs out. REQUIRES: can_sign().
  StatusOr<std::string> Sign(std::string_view text) const;
  bool Verify(std::string_view text, std::string_view signature) const;

 private:
  explicit JwtKey(const JwtMethod* method) : method_(*method) {}

  const JwtMethod& method_;
  std::string secret_;  // For HMAC.
  tls::KeyPtr key_;     // For all other methods.
  bool can_sign_ = false;
};

}  // namespace kvorum::server
