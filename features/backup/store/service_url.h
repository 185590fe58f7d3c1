#pragma once
// The URLs of S3, STS and container credential endpoints.

#include <optional>
#include <string>
#include <string_view>

#include "base/go/urls.h"

namespace kvorum::backup {

struct ServiceUrl {
  Url endpoint;             // The scheme, host and port.
  std::string host;         // Without brackets and port.
  std::string host_header;  // The host, and its port unless that is the default.
  std::string target;       // The encoded path and query, which begin with a slash.
};

// Parses http[s]://HOST[:PORT][/PATH][?QUERY]. Returns nullopt for anything else, such as a URL
// with a password.
std::optional<ServiceUrl> ParseServiceUrl(std::string_view text);

// Returns the regional endpoint of the AWS service `service`, in the partition of `region`.
std::string AwsEndpoint(std::string_view service, std::string_view region);

// Returns true if `text` is not empty, and has only ASCII letters, digits and `others`.
bool IsAlphanumericOr(std::string_view text, std::string_view others);

}  // namespace kvorum::backup
