#pragma once
// The URLs members are reached at.

#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"

namespace kvorum::server::http {

struct Url {
  std::string text;        // as given
  bool is_secure = false;  // with TLS
  bool is_unix = false;
  std::string host;  // without brackets; of a unix socket, the same part, or "localhost"
  std::string port;  // as written; may be empty
  std::string path;  // of a unix socket

  // The value of the Host header.
  std::string HostHeader() const;
  // Returns the port to connect to, which is the scheme's default if `port` is empty.
  std::string DialPort() const;
};

// InvalidArgument for anything but "http://host:port" and "unix://path", or https and unixs.
StatusOr<Url> ParseUrl(std::string_view url);
// Sorted by text, as they are tried. InvalidArgument if one is, or if there is none.
StatusOr<std::vector<Url>> ParseUrls(const std::vector<std::string>& urls);

}  // namespace kvorum::server::http
