#pragma once
// The credentials for S3, and the parts that their providers share. The provider is chosen in
// credential_chain.h, and credential_source.h keeps its credentials fresh.
//
// No error contains a secret access key, a token, or a response that may hold one.

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "base/clock.h"
#include "base/status.h"
#include "features/backup/s3/cancellation.h"

namespace kvorum::backup {

struct Credentials {
  std::string access_key_id;
  std::string secret_access_key;
  std::string session_token;  // Empty unless the credentials are temporary.

  friend bool operator==(const Credentials&, const Credentials&) = default;
};

struct IssuedCredentials {
  Credentials credentials;
  std::optional<Duration> lifetime;  // The time until they expire, if they do.
};

struct CredentialProvider {
  // Blocks for a bounded time. Returns Unavailable or DeadlineExceeded if a retry may succeed.
  std::function<StatusOr<IssuedCredentials>(Cancellation&)> fetch;
  bool is_static = false;  // True if `fetch` only returns keys from a file or from variables.
  std::string warning;     // See ObjectStore::Warning.
};

// Returns InvalidArgument if a key is missing, or if the credentials do not fit in HTTP headers.
Status CheckCredentials(const Credentials& credentials);

// Validates credentials from a service or a process. `expiration` is an RFC 3339 time after `now`,
// or empty if they do not expire.
StatusOr<IssuedCredentials> WithExpiration(Credentials credentials, const std::string& expiration,
                                           WallTime now);

// Reads a file or a pipe of up to 1 MiB that contains secrets.
StatusOr<std::string> ReadSecretFile(const std::string& path);
// Returns the token in a file, without surrounding white space. An empty file is an error.
StatusOr<std::string> ReadTokenFile(const std::string& path);

// Returns the strings and numbers at the top level of a JSON object, by their names in lower case.
// Returns nullopt if `text` is not one JSON object.
std::optional<std::map<std::string, std::string>> ParseJsonFields(std::string_view text);

}  // namespace kvorum::backup
