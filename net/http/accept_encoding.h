#pragma once
// Negotiates the compression of an HTTP response.

#include <string>

namespace kvorum::http {

// Returns true if an Accept-Encoding header prefers gzip to no compression.
bool PrefersGzip(const std::string& accept_encoding);

}  // namespace kvorum::http
