#pragma once
// Helpers for the URLs that a member connects to or listens on.

#include <string>
#include <string_view>
#include <vector>

#include "base/go/urls.h"
#include "base/status.h"

namespace kvorum::http {

// Parses "http://host:port", "unix://path", or their https and unixs variants. Returns
// InvalidArgument for anything else, and for a path that a Unix socket cannot have. The result's
// `text` is not normalized, so that messages show the URL as it was configured.
StatusOr<Url> ParseEndpointUrl(std::string_view text);
// Returns the URLs sorted by text, which is the order in which they are tried. Returns
// InvalidArgument if any URL is invalid or the list is empty.
StatusOr<std::vector<Url>> ParseEndpointUrls(const std::vector<std::string>& urls);

// Returns the value of the Host header.
std::string HostHeader(const Url& url);
// Returns the name that the server's TLS certificate must have.
std::string TlsServerName(const Url& url);
// Returns the port to connect to, which is the scheme's default if the URL has no TCP port.
std::string DialPort(const Url& url);

}  // namespace kvorum::http
