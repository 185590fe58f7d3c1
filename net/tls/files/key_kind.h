#pragma once
// Identifies the algorithm of a key. ML-DSA is detected at run time, because only OpenSSL 3.5 and
// later have it, and a build may run with a newer library than its headers.

#include <openssl/evp.h>

namespace kvorum::tls {

// Returns the NID of the key's algorithm, or EVP_PKEY_NONE if `key` is null or has none. Each
// ML-DSA parameter set has its own NID, which also identifies its signatures.
int KeyKindOf(const EVP_PKEY* key);

bool IsMlDsa(int nid);

}  // namespace kvorum::tls
