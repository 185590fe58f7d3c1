#pragma once
// gzip compression of HTTP responses.

#include <string>
#include <string_view>

namespace kvorum::api {

// REQUIRES: text is smaller than 4 GiB.
std::string Gzip(std::string_view text);

}  // namespace kvorum::api
