#pragma once
// The comparison of secrets, such as tokens and MACs.

#include <openssl/crypto.h>

#include <string_view>

namespace kvorum {

// Compares in a time that depends only on the lengths, which are public.
inline bool ConstantTimeEquals(std::string_view a, std::string_view b) {
  return a.size() == b.size() && CRYPTO_memcmp(a.data(), b.data(), a.size()) == 0;
}

}  // namespace kvorum
