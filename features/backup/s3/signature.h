#pragma once
// AWS Signature Version 4 for S3, with a signed payload in a single chunk.

#include <map>
#include <string>
#include <string_view>

#include "base/clock.h"
#include "base/status.h"
#include "features/backup/s3/credentials.h"

namespace kvorum::backup {

// Percent-encodes all bytes but letters, digits and "-._~".
std::string AwsEncode(std::string_view text, bool keep_slashes);
// Returns the canonical form of a query, which is also a valid body of a form.
std::string EncodeQuery(const std::map<std::string, std::string>& query);

struct SignableRequest {
  // Returns the encoded path and query for the request line.
  std::string Target() const;

  std::string method;
  std::string path;                          // Not encoded, with a leading slash.
  std::map<std::string, std::string> query;  // Not encoded.
  // All headers are signed. Their names are in lower case, and include "host".
  std::map<std::string, std::string> headers;
  std::string payload_sha256;  // The result of HexSha256.
};

// Adds the headers x-amz-date, x-amz-content-sha256, x-amz-security-token and authorization.
// Fails if OpenSSL rejects the key.
Status SignRequest(const Credentials& credentials, std::string_view region, WallTime now,
                   SignableRequest* request);

// Returns the value of the Content-MD5 header. Fails if OpenSSL is configured without MD5.
StatusOr<std::string> ContentMd5(std::string_view bytes);

}  // namespace kvorum::backup
