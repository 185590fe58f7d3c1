#pragma once
// The credentials for S3 come from the AWS_* variables or from a shared credentials file. No
// metadata service or token service is ever contacted.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <memory>
#include <string>
#include <utility>

#include "base/status.h"
#include "server/backup/store/store_url.h"

namespace kvorum::server::backup {

struct Credentials {
  std::string access_key_id;
  std::string secret_access_key;
  std::string session_token;  // Empty unless the credentials are temporary.

  friend bool operator==(const Credentials&, const Credentials&) = default;
};

// Thread-safe.
class CredentialSource {
 public:
  // Uses AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and AWS_SESSION_TOKEN if they are set. Otherwise
  // uses the profile AWS_PROFILE or "default" in AWS_SHARED_CREDENTIALS_FILE or ~/.aws/credentials.
  static StatusOr<std::unique_ptr<CredentialSource>> Open(const GetVariable& variable);

  // `file` is empty if the credentials never change.
  explicit CredentialSource(Credentials initial, std::string file = "", std::string profile = "")
      : file_(std::move(file)), profile_(std::move(profile)), current_(std::move(initial)) {}

  // Reads the file again. Returns the previous credentials while it is missing or incomplete.
  Credentials Get();

 private:
  const std::string file_;
  const std::string profile_;
  absl::Mutex mutex_;
  Credentials current_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace kvorum::server::backup
