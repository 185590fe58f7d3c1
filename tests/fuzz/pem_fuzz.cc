// Fuzzes the parsers of PEM certificates and keys.
#include <iterator>

#include "base/check.h"
#include "net/tls/files/pem_blocks.h"
#include "server/auth/jwt_key.h"
#include "tests/fuzz/target.h"

namespace kvorum::tls::pem_fuzz {

KVORUM_FUZZ(pem, bytes) {
  size_t der_bytes = 0;
  for (const auto& block : ParsePem(bytes).whole) der_bytes += block.der.size();
  CHECK_LE(der_bytes, bytes.size());
  // Tries only one method per input, because OpenSSL is slow to reject an invalid key.
  constexpr const char* kMethods[] = {"RS256", "ES256", "EdDSA"};
  using server::JwtKey;
  const auto* const method = JwtKey::FindMethod(kMethods[bytes.size() % std::size(kMethods)]);
  (void)JwtKey::New(method, bytes, "");
  (void)JwtKey::New(method, "", bytes);
}

}  // namespace kvorum::tls::pem_fuzz
