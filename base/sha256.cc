#include "base/sha256.h"

#include <absl/strings/escaping.h>
#include <openssl/evp.h>

#include "base/check.h"

namespace kvorum {

void Sha256::Free::operator()(EVP_MD_CTX* context) const { EVP_MD_CTX_free(context); }

Sha256::Sha256() : context_(EVP_MD_CTX_new()) {
  CHECK(context_ != nullptr);
  CHECK_EQ(EVP_DigestInit_ex(context_.get(), EVP_sha256(), nullptr), 1);
}

void Sha256::Update(std::string_view bytes) {
  CHECK_EQ(EVP_DigestUpdate(context_.get(), bytes.data(), bytes.size()), 1);
}

std::string Sha256::Finish() {
  std::string digest(kSize, '\0');
  unsigned length = 0;
  CHECK_EQ(
      EVP_DigestFinal_ex(context_.get(), reinterpret_cast<unsigned char*>(digest.data()), &length),
      1);
  CHECK_EQ(length, kSize);
  return digest;
}

std::string HexSha256(std::string_view bytes) {
  Sha256 sum;
  sum.Update(bytes);
  return absl::BytesToHexString(sum.Finish());
}

}  // namespace kvorum
