#include "server/backup/store/s3_client.h"

#include <utility>

#include "base/random.h"
#include "base/strings.h"
#include "server/backup/store/blocking_client.h"
#include "server/backup/store/s3_error.h"
#include "server/backup/store/signature.h"
#include "server/tls/context.h"

namespace kvorum::server::backup {
namespace {

constexpr Duration kS3DialTimeout = std::chrono::seconds(10);
constexpr Duration kS3CleanupTimeout = std::chrono::seconds(1);
// An upload gets one more second of request timeout for each of these units.
constexpr size_t kSlowestUploadBytesPerSecond = 64 << 10;

}  // namespace

struct S3Client::Digests {
  std::string sha256;
  std::string md5;  // Empty if the header is omitted.
};

StatusOr<std::unique_ptr<S3Client>> S3Client::New(const S3Location& location,
                                                  std::unique_ptr<CredentialSource> credentials,
                                                  const S3Options& options) {
  http::Client::Options http_options = {.dial_timeout = kS3DialTimeout,
                                        .io_timeout = options.stall_timeout};
  if (options.resolver != nullptr) http_options.dial.resolver = options.resolver;
  if (location.endpoint.is_secure()) {
    StatusOr<std::shared_ptr<tls::Context>> context =
        tls::Context::New({.trusted_ca_file = location.ca_file});
    RETURN_IF_ERROR(context.status(), "loading the CA bundle for S3");
    RETURN_IF_ERROR((*context)->ForClient().status(), "loading the CA bundle for S3");
    http_options.dial.tls = *std::move(context);
  }
  ASSIGN_OR_RETURN(auto http, BlockingClient::New(location.endpoint, std::move(http_options)));
  return std::unique_ptr<S3Client>(
      new S3Client(location, std::move(credentials), options, std::move(http)));
}

S3Client::S3Client(S3Location location, std::unique_ptr<CredentialSource> credentials,
                   S3Options options, std::unique_ptr<BlockingClient> http)
    : location_(std::move(location)),
      credentials_(std::move(credentials)),
      options_(std::move(options)),
      http_(std::move(http)) {}

S3Client::~S3Client() = default;

void S3Client::Cancel() { http_->Cancel(); }

Status S3Client::CheckCancelled() { return http_->Pause(Duration::zero()); }

std::string S3Client::Describe(std::string_view name) const {
  return StrCat("s3://", location_.bucket, "/", location_.prefix, name);
}

StatusOr<S3Response> S3Client::Send(const S3Request& request) {
  Digests digests = {.sha256 = HexSha256(request.body)};
  // Without MD5, as in FIPS mode, the signed SHA-256 still protects the body.
  if (request.method == "PUT" || !request.body.empty()) {
    digests.md5 = ContentMd5(request.body).value_or("");
  }
  const TimePoint last_start = SystemClock().Now() + options_.request_timeout;
  Duration backoff = options_.first_backoff;
  for (int attempt = 1;; ++attempt, backoff *= 2) {
    const Credentials credentials = credentials_->Get();
    StatusOr<S3Response> response = Attempt(request, digests, credentials);
    const Status& status = response.status();
    const bool retriable = absl::IsUnavailable(status) || absl::IsDeadlineExceeded(status) ||
                           (absl::IsUnauthenticated(status) && credentials_->Get() != credentials);
    if (!retriable || request.is_cleanup || attempt >= options_.attempts ||
        SystemClock().Now() >= last_start) {
      return response;
    }
    const Duration jitter(NewSystemRandom()->Uniform(backoff.count() / 2 + 1));
    RETURN_IF_ERROR(http_->Pause(backoff - jitter));
  }
}

StatusOr<S3Response> S3Client::Attempt(const S3Request& request, const Digests& digests,
                                       const Credentials& credentials) {
  SignableRequest signable = {.method = request.method,
                              .path = location_.path_style ? "/" + location_.bucket : "",
                              .query = request.query,
                              .headers = {{"host", location_.host_header}},
                              .payload_sha256 = digests.sha256};
  if (!request.name.empty()) StrAppend(&signable.path, "/", location_.prefix, request.name);
  if (signable.path.empty()) signable.path = "/";
  if (!request.range.empty()) signable.headers["range"] = request.range;
  if (!digests.md5.empty()) signable.headers["content-md5"] = digests.md5;
  SignRequest(credentials, location_.region, SystemClock().WallNow(), &signable);

  signable.headers.erase("host");  // RequestHead writes it.
  http::Headers headers(signable.headers.begin(), signable.headers.end());
  headers.emplace_back("user-agent", "kvorum");
  if (request.method == "PUT" && request.body.empty()) headers.emplace_back("content-length", "0");
  std::string bytes = http::RequestHead(request.method, signable.Target(), location_.host_header,
                                        headers, {.bytes = request.body.size()});
  bytes.append(request.body);

  const Duration timeout =
      request.is_cleanup
          ? kS3CleanupTimeout
          : options_.request_timeout +
                std::chrono::seconds(request.body.size() / kSlowestUploadBytesPerSecond);
  S3Response response;
  ASSIGN_OR_RETURN(response.reply,
                   http_->Send({.request = std::make_shared<const std::string>(std::move(bytes)),
                                .response_timeout = options_.stall_timeout,
                                .max_body_bytes = request.max_response_bytes},
                               timeout, request.is_cleanup));
  if (response.reply.status / 100 != 2) {
    return S3ResponseError(response.reply, credentials.session_token);
  }
  if (request.result_element.empty()) return response;
  response.result = ParseXml(response.reply.body).value_or(XmlElement());
  if (response.result.name == request.result_element) return response;
  if (response.result.name == "Error") {
    return S3ResponseError(response.reply, credentials.session_token);
  }
  return absl::UnavailableError(StrCat("the response is not a valid ", request.result_element,
                                       "; check the endpoint and style in the backup URL"));
}

}  // namespace kvorum::server::backup
