#pragma once
// Parses backup URLs. Errors never quote the URL or a parameter's value, which may hold a secret
// that was put there by mistake.

#include <functional>
#include <string>
#include <string_view>

#include "base/go/urls.h"
#include "base/status.h"

namespace kvorum::backup {

// Returns the value of an environment variable, or "" if it is not set.
using GetVariable = std::function<std::string(const char* name)>;

// Returns the directory of file:///DIR, without a trailing slash.
StatusOr<std::string> ParseFileUrl(std::string_view url);

struct S3Location {
  std::string bucket;
  std::string prefix;  // Empty, or ends with a slash.
  std::string region;
  bool path_style = false;
  Url endpoint;                // In virtual-host style, the host name begins with the bucket.
  std::string host_header;     // The endpoint's host, and its port unless that is the default.
  std::string ca_file;         // If empty, the system's CA bundle is used.
  std::string sse;             // The server-side encryption, or empty for the bucket's default.
  std::string sse_kms_key_id;  // If empty, the service chooses the key.
};

// Parses s3://BUCKET/PREFIX?PARAMETERS, which docs/s3.md describes. The standard AWS_* variables
// supply the defaults of the parameters.
StatusOr<S3Location> ParseS3Url(std::string_view url, const GetVariable& variable);

}  // namespace kvorum::backup
