#pragma once
// Parsed member URLs.

#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"

namespace kvorum::server::http {

struct Url {
  std::string text;        // as given
  bool is_secure = false;  // with TLS
  bool is_unix = false;
  std::string host;  // Without brackets. For a Unix socket, the URL's host part or "localhost".
  std::string port;  // as written; may be empty
  std::string path;  // Set only for a Unix socket.

  // The value of the Host header.
  std::string HostHeader() const;
  // Returns the port to connect to, which is the scheme's default if `port` is empty.
  std::string DialPort() const;
};

// Parses "http://host:port", "unix://path", or their https and unixs variants. Returns
// InvalidArgument for anything else.
StatusOr<Url> ParseUrl(std::string_view url);
// Returns the URLs sorted by text, which is the order in which they are tried. Returns
// InvalidArgument if any URL is invalid or the list is empty.
StatusOr<std::vector<Url>> ParseUrls(const std::vector<std::string>& urls);

}  // namespace kvorum::server::http
