#pragma once
// Masks the credentials of URLs in text that is about to be logged or printed.

#include <string>
#include <string_view>

namespace kvorum {

// Returns `text` with the user information of each URL in it replaced by "***", as in
// "http://***@host:2380". The user name is masked too, because it can be a token.
std::string MaskUrlCredentials(std::string_view text);

}  // namespace kvorum
