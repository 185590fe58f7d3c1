#pragma once
// Recognizes common mistakes in certificate and key files. The results extend Go's error texts,
// which say only that parsing failed.

#include <string_view>

namespace kvorum::tls {

inline constexpr std::string_view kEncryptedKeyHint =
    "the private key is encrypted with a passphrase; decrypt it with `openssl pkey -in FILE -out "
    "NEW_FILE`";

// Returns the likely reason why `contents` has no valid PEM block, or "" if it is unknown. The
// result never quotes the file, which may hold a key.
std::string_view WhyNotPem(std::string_view contents);

}  // namespace kvorum::tls
