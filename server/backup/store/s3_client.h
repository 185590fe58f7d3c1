#pragma once
// S3Client sends signed requests to one bucket, and retries transient failures. Thread-safe.

#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "base/clock.h"
#include "base/status.h"
#include "server/backup/store/credentials.h"
#include "server/backup/store/s3_store.h"
#include "server/backup/store/store_url.h"
#include "server/backup/store/xml.h"
#include "server/http/message.h"

namespace kvorum::server::backup {

class BlockingClient;

struct S3Request {
  std::string method;
  std::string name;  // The object's name under the prefix, or empty for the bucket itself.
  std::map<std::string, std::string> query;
  std::string range;  // The value of the Range header, if any.
  std::string_view body;
  // If set, the response must be an XML document with this root element.
  std::string_view result_element;
  size_t max_response_bytes = 8 << 20;
  // A cleanup request is sent once with a short timeout, even after Cancel.
  bool is_cleanup = false;
};

struct S3Response {
  http::Reply reply;
  XmlElement result;  // Set if the request has a result_element.
};

class S3Client {
 public:
  static StatusOr<std::unique_ptr<S3Client>> New(const S3Location& location,
                                                 std::unique_ptr<CredentialSource> credentials,
                                                 const S3Options& options);
  ~S3Client();

  // Returns a successful response, or an error as described in s3_error.h.
  StatusOr<S3Response> Send(const S3Request& request);
  void Cancel();
  Status CheckCancelled();

  const std::string& prefix() const { return location_.prefix; }
  // Returns "s3://BUCKET/PREFIX/NAME", for messages.
  std::string Describe(std::string_view name) const;

 private:
  struct Digests;

  S3Client(S3Location location, std::unique_ptr<CredentialSource> credentials, S3Options options,
           std::unique_ptr<BlockingClient> http);
  StatusOr<S3Response> Attempt(const S3Request& request, const Digests& digests,
                               const Credentials& credentials);

  const S3Location location_;
  const std::unique_ptr<CredentialSource> credentials_;
  const S3Options options_;
  const std::unique_ptr<BlockingClient> http_;
};

}  // namespace kvorum::server::backup
