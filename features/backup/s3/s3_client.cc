#include "features/backup/s3/s3_client.h"

#include <absl/strings/escaping.h>
#include <absl/strings/match.h>

#include <algorithm>
#include <utility>

#include "base/backoff.h"
#include "base/sha256.h"
#include "base/strings.h"
#include "features/backup/s3/blocking_client.h"
#include "features/backup/s3/credential_chain.h"
#include "features/backup/s3/s3_error.h"
#include "features/backup/s3/signature.h"
#include "net/http/client/proxy_rules.h"

namespace kvorum::backup {
namespace {

// A broken download is retried with a quarter of its range, down to this size.
constexpr size_t kMinRetriedRangeBytes = 64 << 10;
constexpr char kSseHeader[] = "x-amz-server-side-encryption";
constexpr char kSseKeyHeader[] = "x-amz-server-side-encryption-aws-kms-key-id";

ConnectionOptions ConnectionOptionsOf(const S3Location& location, const GetVariable& variable,
                                      const S3Options& options) {
  return {.ca_file = location.ca_file,
          .stall_timeout = options.stall_timeout,
          .proxy_rules = std::make_shared<const http::ProxyRules>(
              [&](const std::string& name) { return variable(name.c_str()); }),
          .use_proxy = options.use_proxy_environment,
          .resolver = options.resolver};
}

// Some services ignore headers that they do not implement, and may apply their default instead.
Status CheckEncryptionConfirmed(const S3Location& location, const http::Reply& reply) {
  const std::string* const sse = http::FindHeader(reply.headers, kSseHeader);
  const std::string* const key = http::FindHeader(reply.headers, kSseKeyHeader);
  const std::string& wanted = location.sse_kms_key_id;
  // KMS satisfies a request for AES256, and aws:kms:dsse one for aws:kms.
  const bool has_kind =
      sse != nullptr &&
      (sse->starts_with(location.sse) || (location.sse == "AES256" && sse->starts_with("aws:kms")));
  // An ARN ends with the key's ID. The key behind an alias is unknown.
  const bool has_key = key == nullptr || key->ends_with(wanted) || wanted.ends_with(*key) ||
                       absl::StrContains(wanted, "alias/");
  if (has_kind && has_key) return absl::OkStatus();
  return absl::FailedPreconditionError(
      StrCat("the service stored an object without confirming server-side encryption with ",
             has_kind ? "the key " + wanted : location.sse,
             "; correct or remove the sse parameters of the backup URL, and encrypt with ",
             "--backup-key-file"));
}

}  // namespace

struct S3Client::Digests {
  std::string sha256;
  // These are in base64, and empty if their header is omitted.
  std::string md5;
  std::string checksum;
};

S3Client::S3Client(S3Location location, const GetVariable& variable, S3Options options)
    : location_(std::move(location)),
      options_(std::move(options)),
      connection_(ConnectionOptionsOf(location_, variable, options_)),
      variable_(variable),
      has_md5_(!options_.avoid_md5 && ContentMd5("").ok()),
      timeouts_(options_) {}

S3Client::~S3Client() = default;

StatusOr<CredentialProvider> S3Client::ChooseProvider() {
  auto provider = ChooseCredentialProvider({variable_, location_.region, connection_});
  absl::MutexLock lock(&mutex_);
  if (provider.ok()) warning_ = provider->warning;
  return provider;
}

std::string S3Client::Warning() {
  absl::MutexLock lock(&mutex_);
  return warning_;
}

Status S3Client::CheckLocalSettings() {
  if (const Status status = ChooseProvider().status(); !status.ok()) {
    return absl::FailedPreconditionError(StrCat("no S3 credentials: ", status.message()));
  }
  return Http().status();
}

void S3Client::SetRetryPolicy(RetryPolicy policy) {
  absl::MutexLock lock(&mutex_);
  policy_ = std::move(policy);
}

Status S3Client::LatentError() {
  RETURN_IF_ERROR(credentials_.error());
  absl::MutexLock lock(&mutex_);
  return encryption_error_;
}

void S3Client::Cancel() {
  cancellation_.Cancel();
  credentials_.Cancel();
}

std::string S3Client::Describe(std::string_view name) const {
  return StrCat("s3://", location_.bucket, "/", location_.prefix, name);
}

StatusOr<S3Response> S3Client::Send(S3Request request) {
  Sha256 sum;
  sum.Update(request.body);
  const std::string sha256 = sum.Finish();
  Digests digests = {.sha256 = absl::BytesToHexString(sha256)};
  // Object Lock requires Content-MD5 or a checksum header on each PUT, despite the signed SHA-256.
  // Not every service implements the latter, so it is sent only if MD5 is unavailable.
  if (has_md5_ && (request.method == "PUT" || !request.body.empty())) {
    digests.md5 = ContentMd5(request.body).value_or("");
  } else if (request.method == "PUT") {
    digests.checksum = absl::Base64Escape(sha256);
  }
  const TimePoint start = SystemClock().Now();
  Backoff backoff;
  for (int attempt = 1;; ++attempt) {
    const StatusOr<Credentials> credentials = credentials_.Get();
    StatusOr<S3Response> response =
        credentials.ok() ? Attempt(request, digests, *credentials, attempt) : credentials.status();
    if (response.ok() || request.is_cleanup) return response;
    const Status& status = response.status();
    const bool retriable = absl::IsUnavailable(status) || absl::IsDeadlineExceeded(status) ||
                           (absl::IsUnauthenticated(status) && credentials_.Replace(*credentials));
    RETURN_IF_ERROR(cancellation_.status());
    if (!retriable || !MayRetry(status, attempt, SystemClock().Now() - start)) return response;
    const Duration delay =
        backoff.Next({.min = options_.first_backoff, .max = options_.max_backoff});
    RETURN_IF_ERROR(cancellation_.Pause(delay - Jitter(delay / 2)));
  }
}

bool S3Client::MayRetry(const Status& error, int attempt, Duration elapsed) {
  if (attempt < options_.attempts && elapsed < options_.request_timeout) return true;
  std::function<void(const Status&)> on_retry;
  {
    absl::MutexLock lock(&mutex_);
    if (!endpoint_found_ || elapsed >= policy_.timeout) return false;
    on_retry = std::exchange(policy_.on_first_retry, nullptr);
  }
  if (on_retry) on_retry(error);
  return true;
}

StatusOr<BlockingClient*> S3Client::Http() {
  {
    absl::MutexLock lock(&mutex_);
    if (http_ != nullptr) return http_.get();
  }
  ASSIGN_OR_RETURN(auto http, BlockingClient::New(location_.endpoint, connection_, cancellation_));
  absl::MutexLock lock(&mutex_);
  if (http_ == nullptr) http_ = std::move(http);
  return http_.get();
}

S3Timeouts::Limits S3Client::TimeoutsOf(const S3Request& request, int attempt) {
  absl::MutexLock lock(&mutex_);
  return timeouts_.Of(request, attempt);
}

StatusOr<std::string> S3Client::Serialize(const S3Request& request, const Digests& digests,
                                          const Credentials& credentials) const {
  SignableRequest signable = {.method = request.method,
                              .path = location_.path_style ? "/" + location_.bucket : "",
                              .query = request.query,
                              .headers = {{"host", location_.host_header}},
                              .payload_sha256 = digests.sha256};
  if (!request.name.empty()) StrAppend(&signable.path, "/", location_.prefix, request.name);
  if (signable.path.empty()) signable.path = "/";
  if (const auto& range = request.range) {
    signable.headers["range"] =
        StrCat("bytes=", range->offset, "-", range->offset + range->bytes - 1);
  }
  if (!digests.md5.empty()) signable.headers["content-md5"] = digests.md5;
  if (!digests.checksum.empty()) signable.headers["x-amz-checksum-sha256"] = digests.checksum;
  // S3 accepts the checksums of parts only if the multipart upload has announced their algorithm.
  if (!has_md5_ && request.creates_object && request.method == "POST") {
    signable.headers["x-amz-checksum-algorithm"] = "SHA256";
  }
  if (request.creates_object && !location_.sse.empty()) {
    signable.headers[kSseHeader] = location_.sse;
    if (!location_.sse_kms_key_id.empty()) {
      signable.headers[kSseKeyHeader] = location_.sse_kms_key_id;
    }
  }
  RETURN_IF_ERROR(SignRequest(credentials, location_.region, SystemClock().WallNow(), &signable));

  signable.headers.erase("host");  // RequestHead writes it.
  http::Headers headers(signable.headers.begin(), signable.headers.end());
  headers.emplace_back("user-agent", "kvorum");
  if (request.method == "PUT" && request.body.empty()) headers.emplace_back("content-length", "0");
  std::string bytes = http::RequestHead(request.method, signable.Target(), location_.host_header,
                                        headers, {.bytes = request.body.size()});
  bytes.append(request.body);
  return bytes;
}

StatusOr<S3Response> S3Client::Attempt(S3Request& request, const Digests& digests,
                                       const Credentials& credentials, int attempt) {
  ASSIGN_OR_RETURN(BlockingClient* const http, Http());
  ASSIGN_OR_RETURN(std::string bytes, Serialize(request, digests, credentials));
  const S3Timeouts::Limits timeouts = TimeoutsOf(request, attempt);
  const TimePoint start = SystemClock().Now();
  StatusOr<http::Reply> reply =
      http->Send({.request = std::make_shared<const std::string>(std::move(bytes)),
                  .response_timeout = timeouts.headers,
                  .max_body_bytes = request.max_response_bytes},
                 timeouts.total, request.is_cleanup);
  if (!reply.ok()) {
    if (auto& range = request.range; range && range->bytes > kMinRetriedRangeBytes) {
      range->bytes = std::max(range->bytes / 4, kMinRetriedRangeBytes);
    }
    return reply.status();
  }
  const Duration latency = SystemClock().Now() - start;
  const bool overloaded = reply->status == 429 || reply->status >= 500;
  StatusOr<S3Response> response = Interpret(request, *std::move(reply), credentials);
  absl::MutexLock lock(&mutex_);
  endpoint_found_ |= response.ok() || overloaded;
  RETURN_IF_ERROR(response.status());
  response->checksum = digests.checksum;
  timeouts_.Record(request.body.size(), latency);
  if (request.creates_object && request.method == "PUT" && !location_.sse.empty()) {
    encryption_error_ = CheckEncryptionConfirmed(location_, response->reply);
    RETURN_IF_ERROR(encryption_error_);
  }
  return response;
}

StatusOr<S3Response> S3Client::Interpret(const S3Request& request, http::Reply reply,
                                         const Credentials& credentials) const {
  if (reply.status / 100 != 2) return S3ResponseError(reply, credentials.session_token);
  S3Response response = {.reply = std::move(reply)};
  if (request.result_element.empty()) return response;
  response.result = ParseXml(response.reply.body).value_or(XmlElement());
  if (response.result.name == request.result_element) return response;
  if (response.result.name == "Error") {
    return S3ResponseError(response.reply, credentials.session_token);
  }
  return absl::UnavailableError(StrCat("the response is not a valid ", request.result_element,
                                       "; check the endpoint and style in the backup URL"));
}

}  // namespace kvorum::backup
