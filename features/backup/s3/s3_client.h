#pragma once
// S3Client sends signed requests to one bucket, and retries transient failures. Thread-safe.
//
// Every request may arrive more than once, which is harmless because a name always has the same
// contents.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "base/clock.h"
#include "base/status.h"
#include "features/backup/s3/cancellation.h"
#include "features/backup/s3/connection_options.h"
#include "features/backup/s3/credential_source.h"
#include "features/backup/s3/s3_store.h"
#include "features/backup/s3/s3_timeouts.h"
#include "features/backup/s3/xml.h"
#include "features/backup/store/store_url.h"
#include "net/http/message.h"

namespace kvorum::backup {

class BlockingClient;

struct S3Request {
  struct Range {
    uint64_t offset = 0;
    size_t bytes = 0;
  };

  std::string method;
  std::string name;  // The object's name under the prefix, or empty for the bucket itself.
  std::map<std::string, std::string> query;
  // After a broken download, the retry requests fewer bytes from the same offset.
  std::optional<Range> range;
  std::string_view body;
  // If set, the response must be an XML document with this root element.
  std::string_view result_element;
  size_t max_response_bytes = 8 << 20;
  // Adds the headers for server-side encryption. S3 accepts them only when an upload begins.
  bool creates_object = false;
  // A cleanup request is sent once with a short timeout, even after Cancel.
  bool is_cleanup = false;
};

struct S3Response {
  http::Reply reply;
  XmlElement result;     // Set if the request has a result_element.
  std::string checksum;  // The SHA-256 checksum that a PUT has sent instead of an MD5, if any.
};

class S3Client {
 public:
  // Reads no file and uses no network.
  S3Client(S3Location location, const GetVariable& variable, S3Options options);
  ~S3Client();

  // Returns an error if the credentials are not configured or a local file is unusable.
  Status CheckLocalSettings();
  // Returns a successful response, or an error as described in s3_error.h.
  StatusOr<S3Response> Send(S3Request request);

  // These implement the methods of ObjectStore.
  void SetRetryPolicy(RetryPolicy policy);
  Status LatentError();
  std::string Warning();
  void Cancel();

  Status CheckCancelled() const { return cancellation_.status(); }
  const std::string& prefix() const { return location_.prefix; }
  // Returns "s3://BUCKET/PREFIX/NAME", for messages.
  std::string Describe(std::string_view name) const;

 private:
  struct Digests;

  StatusOr<CredentialProvider> ChooseProvider();
  // Creates the client on first use, so that a CA bundle may appear after the start.
  StatusOr<BlockingClient*> Http();
  S3Timeouts::Limits TimeoutsOf(const S3Request& request, int attempt);
  StatusOr<std::string> Serialize(const S3Request& request, const Digests& digests,
                                  const Credentials& credentials) const;
  // Sends `request` once, and prepares it for a retry.
  StatusOr<S3Response> Attempt(S3Request& request, const Digests& digests,
                               const Credentials& credentials, int attempt);
  StatusOr<S3Response> Interpret(const S3Request& request, http::Reply reply,
                                 const Credentials& credentials) const;
  // Returns true if another attempt may follow, `elapsed` after the start of the first.
  bool MayRetry(const Status& error, int attempt, Duration elapsed);

  const S3Location location_;
  const S3Options options_;
  const ConnectionOptions connection_;
  const GetVariable variable_;
  const bool has_md5_;
  Cancellation cancellation_;

  absl::Mutex mutex_;
  std::unique_ptr<BlockingClient> http_ ABSL_GUARDED_BY(mutex_);
  RetryPolicy policy_ ABSL_GUARDED_BY(mutex_);
  // True once the endpoint has served or throttled a request, which shows that its URL is right.
  bool endpoint_found_ ABSL_GUARDED_BY(mutex_) = false;
  S3Timeouts timeouts_ ABSL_GUARDED_BY(mutex_);
  // Set if the last PUT did not confirm its encryption. The PUT's own error is soon forgotten,
  // because the uploader then finds the object in a listing.
  Status encryption_error_ ABSL_GUARDED_BY(mutex_);
  std::string warning_ ABSL_GUARDED_BY(mutex_);
  // This is last, because its thread uses the other members.
  CredentialSource credentials_{[this] { return ChooseProvider(); }};
};

}  // namespace kvorum::backup
