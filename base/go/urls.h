#pragma once
// Parses the URLs in etcd's flags. The scheme is http, https, unix or unixs. An http or https URL
// must have the form host:port and no path. The error messages are those of Go's net/url and of
// etcd client/pkg/types/urls.go.

#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"

namespace kvorum {

struct Url {
  std::string scheme;  // In lower case.
  std::string host;    // Decoded, with the port: "127.0.0.1:2379", "[fe80::1%eth0]:2379".
  std::string path;    // Decoded.
  std::string opaque;  // The text after the scheme if it has no leading slash, as in "unix:name".
  std::string text;    // The whole URL as Go prints it. Member IDs are hashes of this form.

  bool is_unix() const { return scheme == "unix" || scheme == "unixs"; }
  bool is_secure() const { return scheme == "https" || scheme == "unixs"; }
  // Returns `host` without its port and brackets, or unchanged if it has no port.
  std::string hostname() const;
  // Returns the port as written, which may be empty.
  std::string port() const;
  // The file name of a unix socket.
  std::string socket_path() const { return opaque + host + path; }
};

struct HostPort {
  std::string host;  // Without brackets.
  std::string port;
};

// Splits "host:port". Returns InvalidArgument if the port is missing or there are too many colons.
StatusOr<HostPort> SplitHostPort(std::string_view text);

// Parses one URL with any scheme. Returns InvalidArgument of the form `parse "x": reason`.
StatusOr<Url> ParseUrl(std::string_view text);

// Parses comma-separated URLs and ignores white space around each. Sorts and deduplicates them.
StatusOr<std::vector<Url>> ParseUrls(std::string_view list);
// Like ParseUrls, but for a list, and keeps duplicates. Returns InvalidArgument for an empty list.
StatusOr<std::vector<Url>> ParseUrlList(const std::vector<std::string>& list);

// Returns the `text` of each URL.
std::vector<std::string> UrlTexts(const std::vector<Url>& urls);

}  // namespace kvorum
