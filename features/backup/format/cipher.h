#pragma once
// The cryptography of a backup: HKDF-SHA-256 and AES-256-GCM, both from OpenSSL.

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>

#include "base/status.h"

namespace kvorum::backup {

inline constexpr size_t kKeyBytes = 32;

// Returns `size` bytes of HKDF-SHA-256 (RFC 5869).
StatusOr<std::string> DeriveKey(std::string_view secret, std::string_view salt,
                                std::string_view info, size_t size);

// Encrypts or decrypts the frames of one object in place, in order. The nonce is the number of the
// frame, so a key must encrypt only one object. Not thread-safe.
class FrameCipher {
 public:
  static constexpr size_t kTagBytes = 16;

  // REQUIRES: key.size() == kKeyBytes.
  static StatusOr<std::unique_ptr<FrameCipher>> New(std::string_view key);
  virtual ~FrameCipher() = default;

  // The last kTagBytes of `frame` receive or hold the tag. Decrypt returns false if the frame is
  // not authentic, in which case its contents must not be used.
  virtual Status Encrypt(std::string_view associated, std::span<char> frame) = 0;
  [[nodiscard]] virtual bool Decrypt(std::string_view associated, std::span<char> frame) = 0;
};

}  // namespace kvorum::backup
