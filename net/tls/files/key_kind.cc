#include "net/tls/files/key_kind.h"

#include <openssl/objects.h>

#include <algorithm>

namespace kvorum::tls {
namespace {

// These are the long names of OpenSSL's objects, and also the names of its algorithms.
constexpr const char* kMlDsaNames[] = {"ML-DSA-44", "ML-DSA-65", "ML-DSA-87"};

}  // namespace

int KeyKindOf(const EVP_PKEY* key) {
  if (key == nullptr) return EVP_PKEY_NONE;
  // Only a provider implements ML-DSA, so such a key has no base ID.
  for (const char* name : kMlDsaNames) {
    if (EVP_PKEY_is_a(key, name) == 1) return OBJ_ln2nid(name);
  }
  return EVP_PKEY_get_base_id(key);
}

bool IsMlDsa(int nid) {
  return nid != NID_undef && std::ranges::any_of(kMlDsaNames, [nid](const char* name) {
           return OBJ_ln2nid(name) == nid;
         });
}

}  // namespace kvorum::tls
