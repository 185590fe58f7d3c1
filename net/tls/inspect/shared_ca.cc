#include "net/tls/inspect/shared_ca.h"

#include <openssl/err.h>

#include <vector>

#include "net/tls/files/pem.h"

namespace kvorum::tls {

StatusOr<bool> SharesCa(const std::string& trusted_file, const std::string& other_file) {
  ASSIGN_OR_RETURN(const std::vector<X509Ptr> trusted, LoadCaBundle(trusted_file));
  ASSIGN_OR_RETURN(const std::vector<X509Ptr> others, LoadCaBundle(other_file));
  bool shared = false;
  for (const X509Ptr& ca : trusted) {
    EVP_PKEY* const key = X509_get0_pubkey(ca.get());
    for (const X509Ptr& other : others) {
      const EVP_PKEY* const other_key = X509_get0_pubkey(other.get());
      if (key == nullptr || other_key == nullptr) continue;
      shared = shared || EVP_PKEY_eq(key, other_key) == 1 || X509_verify(other.get(), key) == 1;
    }
  }
  ERR_clear_error();
  return shared;
}

}  // namespace kvorum::tls
