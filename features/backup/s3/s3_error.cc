#include "features/backup/s3/s3_error.h"

#include <absl/strings/str_replace.h>

#include "base/go/go_quote.h"
#include "base/strings.h"
#include "features/backup/s3/xml.h"

namespace kvorum::backup {
namespace {

using absl::StatusCode;

constexpr size_t kMaxServerTextBytes = 256;

struct S3ErrorKind {
  std::string_view s3_code;
  StatusCode code;
  std::string_view advice;
};

constexpr std::string_view kCheckCredentials = "; check the S3 credentials";
constexpr std::string_view kCheckRegion = "; check the region and endpoint in the backup URL";
constexpr S3ErrorKind kS3ErrorKinds[] = {
    {"NoSuchKey", StatusCode::kNotFound, ""},
    {"NoSuchUpload", StatusCode::kAborted, ""},
    {"NoSuchBucket", StatusCode::kFailedPrecondition, "; create the bucket"},
    {"InvalidAccessKeyId", StatusCode::kUnauthenticated, kCheckCredentials},
    {"SignatureDoesNotMatch", StatusCode::kUnauthenticated, kCheckCredentials},
    {"InvalidToken", StatusCode::kUnauthenticated, kCheckCredentials},
    {"InvalidTokenId", StatusCode::kUnauthenticated, kCheckCredentials},  // MinIO's name.
    {"ExpiredToken", StatusCode::kUnauthenticated, "; renew the S3 credentials"},
    {"TokenRefreshRequired", StatusCode::kUnauthenticated, "; renew the S3 credentials"},
    {"InvalidObjectState", StatusCode::kFailedPrecondition,
     "; the object is archived, so restore it to a readable storage class, and exclude the backup "
     "from archiving (docs/s3.md)"},
    {"KMS.ThrottlingException", StatusCode::kUnavailable, ""},
    {"ThrottlingException", StatusCode::kUnavailable, ""},
    {"AccessDenied", StatusCode::kPermissionDenied, "; check the permissions on the bucket"},
    {"RequestTimeTooSkewed", StatusCode::kFailedPrecondition, "; correct this host's clock"},
    {"AuthorizationHeaderMalformed", StatusCode::kFailedPrecondition, kCheckRegion},
    {"RequestTimeout", StatusCode::kUnavailable, ""},
    {"BadDigest", StatusCode::kUnavailable, ""},
    {"XAmzContentSHA256Mismatch", StatusCode::kUnavailable, ""},
    {"OperationAborted", StatusCode::kUnavailable, ""},
};

S3ErrorKind KindOfS3Error(int status, std::string_view s3_code) {
  for (const S3ErrorKind& kind : kS3ErrorKinds) {
    if (kind.s3_code == s3_code) return kind;
  }
  if (s3_code.starts_with("KMS.") && status / 100 == 4) {
    return {"", StatusCode::kFailedPrecondition, "; check the KMS key and its policy"};
  }
  if (status / 100 == 3) {
    return {"", StatusCode::kFailedPrecondition,
            "; redirects are not followed, so check the region and endpoint in the backup URL"};
  }
  if (status == 401 || status == 403) return {"", StatusCode::kPermissionDenied, kCheckCredentials};
  if (status == 416) return {"", StatusCode::kOutOfRange, ""};
  if (status == 507) return {"", StatusCode::kResourceExhausted, ""};
  // The status is 200 if the operation failed after the response headers were sent.
  if (status == 200 || status == 408 || status == 429 || (status >= 500 && status != 501)) {
    return {"", StatusCode::kUnavailable, ""};
  }
  return {"", StatusCode::kFailedPrecondition, ""};
}

}  // namespace

Status S3ResponseError(const http::Reply& reply, std::string_view session_token) {
  const XmlElement error = ParseXml(reply.body).value_or(XmlElement());
  const std::string s3_code = error.Text("Code");
  std::string message = StrCat("HTTP ", reply.status);
  std::string text = error.name == "Error" ? s3_code + ": " + error.Text("Message") : reply.body;
  if (!session_token.empty()) absl::StrReplaceAll({{ToAbsl(session_token), "..."}}, &text);
  if (!text.empty()) StrAppend(&message, " ", QuoteServerText(text));

  const S3ErrorKind kind = KindOfS3Error(reply.status, s3_code);
  StrAppend(&message, kind.advice);
  const std::string* const header = http::FindHeader(reply.headers, "x-amz-bucket-region");
  const std::string region = header != nullptr ? *header : error.Text("Region");
  if (kind.advice.ends_with("URL") && !region.empty()) {
    StrAppend(&message, " (the bucket's region is ", QuoteServerText(region), ")");
  }
  return {kind.code, message};
}

std::string QuoteServerText(std::string_view text) {
  return GoQuote(text.substr(0, kMaxServerTextBytes)) +
         (text.size() > kMaxServerTextBytes ? "..." : "");
}

}  // namespace kvorum::backup
