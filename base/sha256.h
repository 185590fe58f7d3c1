#pragma once
// Incremental SHA-256, for the checksums in etcd's formats.
//
//   Sha256 sum;
//   for (chunk) sum.Update(chunk);
//   const std::string digest = sum.Finish();  // kSize bytes
//
// Not thread-safe.

#include <openssl/types.h>

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>

namespace kvorum {

class Sha256 {
 public:
  static constexpr size_t kSize = 32;

  Sha256();

  void Update(std::string_view bytes);
  // Returns the digest as raw bytes. No other call may follow.
  std::string Finish();

 private:
  struct Free {
    void operator()(EVP_MD_CTX* context) const;
  };
  const std::unique_ptr<EVP_MD_CTX, Free> context_;
};

// Returns the digest of `bytes` in lower-case hexadecimal.
std::string HexSha256(std::string_view bytes);

}  // namespace kvorum
