#include "features/backup/s3/signature.h"

#include <absl/strings/ascii.h>
#include <absl/strings/escaping.h>
#include <absl/strings/str_format.h>
#include <absl/strings/str_join.h>
#include <absl/time/time.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>

#include "base/sha256.h"
#include "base/strings.h"

namespace kvorum::backup {
namespace {

StatusOr<std::string> HmacSha256(std::string_view key, std::string_view message) {
  std::string mac(Sha256::kSize, '\0');
  if (HMAC(EVP_sha256(), key.data(), static_cast<int>(key.size()),
           reinterpret_cast<const unsigned char*>(message.data()), message.size(),
           reinterpret_cast<unsigned char*>(mac.data()), nullptr) == nullptr) {
    ERR_clear_error();
    return absl::FailedPreconditionError(
        "OpenSSL cannot sign with the secret access key; a FIPS provider requires 10 characters");
  }
  return mac;
}

}  // namespace

std::string AwsEncode(std::string_view text, bool keep_slashes) {
  std::string encoded;
  for (const char c : text) {
    if (absl::ascii_isalnum(c) || c == '-' || c == '.' || c == '_' || c == '~' ||
        (c == '/' && keep_slashes)) {
      encoded += c;
    } else {
      absl::StrAppendFormat(&encoded, "%%%02X", static_cast<unsigned char>(c));
    }
  }
  return encoded;
}

std::string EncodeQuery(const std::map<std::string, std::string>& query) {
  std::map<std::string, std::string> encoded;
  for (const auto& [name, value] : query) encoded[AwsEncode(name, false)] = AwsEncode(value, false);
  return absl::StrJoin(encoded, "&", absl::PairFormatter("="));
}

std::string SignableRequest::Target() const {
  return StrCat(AwsEncode(path, true), query.empty() ? "" : "?", EncodeQuery(query));
}

Status SignRequest(const Credentials& credentials, std::string_view region, WallTime now,
                   SignableRequest* request) {
  const std::string time = absl::FormatTime(
      "%Y%m%dT%H%M%SZ", absl::FromUnixNanos(now.time_since_epoch().count()), absl::UTCTimeZone());
  const std::string date = time.substr(0, time.find('T'));
  request->headers["x-amz-date"] = time;
  request->headers["x-amz-content-sha256"] = request->payload_sha256;
  if (!credentials.session_token.empty()) {
    request->headers["x-amz-security-token"] = credentials.session_token;
  }

  std::string headers;
  std::string names;
  for (const auto& [name, value] : request->headers) {
    StrAppend(&headers, name, ":", value, "\n");
    StrAppend(&names, names.empty() ? "" : ";", name);
  }
  const std::string canonical =
      absl::StrJoin({request->method, AwsEncode(request->path, true), EncodeQuery(request->query),
                     headers, names, request->payload_sha256},
                    "\n");

  const std::string scope = StrCat(date, "/", region, "/s3/aws4_request");
  std::string key = "AWS4" + credentials.secret_access_key;
  for (const auto part :
       std::initializer_list<std::string_view>{date, region, "s3", "aws4_request"}) {
    ASSIGN_OR_RETURN(key, HmacSha256(key, part));
  }
  ASSIGN_OR_RETURN(
      const std::string signature,
      HmacSha256(key, StrCat("AWS4-HMAC-SHA256\n", time, "\n", scope, "\n", HexSha256(canonical))));
  request->headers["authorization"] =
      StrCat("AWS4-HMAC-SHA256 Credential=", credentials.access_key_id, "/", scope,
             ", SignedHeaders=", names, ", Signature=", absl::BytesToHexString(signature));
  return absl::OkStatus();
}

StatusOr<std::string> ContentMd5(std::string_view bytes) {
  unsigned char digest[EVP_MAX_MD_SIZE];
  unsigned int size = 0;
  if (EVP_Digest(bytes.data(), bytes.size(), digest, &size, EVP_md5(), nullptr) != 1) {
    ERR_clear_error();
    return absl::UnimplementedError("OpenSSL does not provide MD5");
  }
  return absl::Base64Escape(absl::string_view(reinterpret_cast<const char*>(digest), size));
}

}  // namespace kvorum::backup
