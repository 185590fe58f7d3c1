#pragma once
// Makes OpenSSL refuse every algorithm for the lifetime of an object, as a FIPS provider refuses
// some algorithms and keys.

#include <openssl/evp.h>

#include "base/check.h"

namespace kvorum {

class NoOpenSslAlgorithms {
 public:
  NoOpenSslAlgorithms() { CHECK_EQ(EVP_set_default_properties(nullptr, "provider=none"), 1); }
  ~NoOpenSslAlgorithms() { CHECK_EQ(EVP_set_default_properties(nullptr, ""), 1); }
  NoOpenSslAlgorithms(const NoOpenSslAlgorithms&) = delete;
  NoOpenSslAlgorithms& operator=(const NoOpenSslAlgorithms&) = delete;
};

}  // namespace kvorum
