#include "features/backup/format/cipher.h"

#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/kdf.h>

#include <utility>

#include "base/bytes.h"
#include "base/check.h"
#include "base/strings.h"

namespace kvorum::backup {
namespace {

using CipherContext = std::unique_ptr<EVP_CIPHER_CTX, decltype(&EVP_CIPHER_CTX_free)>;

const unsigned char* Unsigned(std::string_view bytes) {
  return reinterpret_cast<const unsigned char*>(bytes.data());
}

// Also clears the thread's error queue, which TLS code on this thread would otherwise read.
Status OpenSslFailure(std::string_view algorithm) {
  const char* const reason = ERR_reason_error_string(ERR_peek_last_error());
  ERR_clear_error();
  return absl::InternalError(
      StrCat(algorithm, " failed in OpenSSL: ", reason != nullptr ? reason : "unknown error"));
}

class GcmCipher final : public FrameCipher {
 public:
  explicit GcmCipher(CipherContext context) : context_(std::move(context)) {}

  Status Encrypt(std::string_view associated, std::span<char> frame) override {
    const bool ok =
        Transform(/*encrypt=*/true, associated, frame) && Finish() &&
        EVP_CIPHER_CTX_ctrl(context_.get(), EVP_CTRL_AEAD_GET_TAG, kTagBytes, TagOf(frame)) == 1;
    return ok ? absl::OkStatus() : OpenSslFailure("AES-256-GCM");
  }

  bool Decrypt(std::string_view associated, std::span<char> frame) override {
    const bool ok =
        Transform(/*encrypt=*/false, associated, frame) &&
        EVP_CIPHER_CTX_ctrl(context_.get(), EVP_CTRL_AEAD_SET_TAG, kTagBytes, TagOf(frame)) == 1 &&
        Finish();
    if (!ok) ERR_clear_error();
    return ok;
  }

 private:
  static char* TagOf(std::span<char> frame) { return frame.last(kTagBytes).data(); }

  bool Transform(bool encrypt, std::string_view associated, std::span<char> frame) {
    CHECK(frame.size() >= kTagBytes);
    std::string nonce(4, '\0');
    AppendBigEndian64(&nonce, frames_++);
    auto* const text = reinterpret_cast<unsigned char*>(frame.data());
    int written = 0;
    return EVP_CipherInit_ex(context_.get(), nullptr, nullptr, nullptr, Unsigned(nonce),
                             encrypt ? 1 : 0) == 1 &&
           EVP_CipherUpdate(context_.get(), nullptr, &written, Unsigned(associated),
                            static_cast<int>(associated.size())) == 1 &&
           EVP_CipherUpdate(context_.get(), text, &written, text,
                            static_cast<int>(frame.size() - kTagBytes)) == 1;
  }

  bool Finish() {
    unsigned char unused[EVP_MAX_BLOCK_LENGTH];  // GCM buffers no output.
    int written = 0;
    return EVP_CipherFinal_ex(context_.get(), unused, &written) == 1;
  }

  const CipherContext context_;
  uint64_t frames_ = 0;
};

}  // namespace

StatusOr<std::string> DeriveKey(std::string_view secret, std::string_view salt,
                                std::string_view info, size_t size) {
  const std::unique_ptr<EVP_PKEY_CTX, decltype(&EVP_PKEY_CTX_free)> owner(
      EVP_PKEY_CTX_new_id(EVP_PKEY_HKDF, nullptr), &EVP_PKEY_CTX_free);
  EVP_PKEY_CTX* const context = owner.get();
  std::string key(size, '\0');
  const bool ok =
      context != nullptr && EVP_PKEY_derive_init(context) == 1 &&
      EVP_PKEY_CTX_set_hkdf_md(context, EVP_sha256()) == 1 &&
      EVP_PKEY_CTX_set1_hkdf_key(context, Unsigned(secret), static_cast<int>(secret.size())) == 1 &&
      (salt.empty() ||
       EVP_PKEY_CTX_set1_hkdf_salt(context, Unsigned(salt), static_cast<int>(salt.size())) == 1) &&
      EVP_PKEY_CTX_add1_hkdf_info(context, Unsigned(info), static_cast<int>(info.size())) == 1 &&
      EVP_PKEY_derive(context, reinterpret_cast<unsigned char*>(key.data()), &size) == 1;
  if (!ok) return OpenSslFailure("HKDF");
  return key;
}

StatusOr<std::unique_ptr<FrameCipher>> FrameCipher::New(std::string_view key) {
  CHECK(key.size() == kKeyBytes);
  CipherContext context(EVP_CIPHER_CTX_new(), &EVP_CIPHER_CTX_free);
  if (context == nullptr ||
      EVP_EncryptInit_ex(context.get(), EVP_aes_256_gcm(), nullptr, Unsigned(key), nullptr) != 1) {
    return OpenSslFailure("AES-256-GCM");
  }
  return std::make_unique<GcmCipher>(std::move(context));
}

}  // namespace kvorum::backup
