#include "features/backup/store/store_url.h"

#include <absl/strings/ascii.h>
#include <absl/strings/str_split.h>

#include <algorithm>
#include <initializer_list>
#include <map>

#include "base/net/ip_address.h"
#include "base/strings.h"
#include "features/backup/store/service_url.h"
#include "net/http/percent.h"

namespace kvorum::backup {
namespace {

constexpr size_t kMaxS3PrefixBytes = 512;

// Returns the decoded text, or "" if it has an invalid escape or a control character.
std::string DecodeUrlText(std::string_view text) {
  std::string decoded;
  const bool valid = http::PercentDecode(text, &decoded) &&
                     std::ranges::none_of(decoded, [](char c) { return absl::ascii_iscntrl(c); });
  return valid ? decoded : "";
}

StatusOr<std::map<std::string, std::string>> ParseS3Parameters(std::string_view query) {
  std::map<std::string, std::string> parameters;
  for (const absl::string_view field : absl::StrSplit(ToAbsl(query), '&', absl::SkipEmpty())) {
    const std::pair<std::string, std::string> pair = absl::StrSplit(field, absl::MaxSplits('=', 1));
    const std::string& name = pair.first;
    if (name != "endpoint" && name != "region" && name != "style" && name != "ca-file" &&
        name != "sse" && name != "sse-kms-key-id") {
      return absl::InvalidArgumentError(
          "the S3 URL has an unknown parameter; use endpoint, region, style, ca-file, sse or "
          "sse-kms-key-id, and put credentials in the AWS_* variables");
    }
    const std::string value = DecodeUrlText(pair.second);
    if (value.empty() || !parameters.emplace(name, value).second) {
      return absl::InvalidArgumentError(
          StrCat("the parameter ", name, " of the S3 URL is empty, invalid or repeated"));
    }
  }
  return parameters;
}

StatusOr<std::string> ParseS3Prefix(std::string_view path) {
  while (path.ends_with('/')) path.remove_suffix(1);
  if (path.empty()) return "";
  const std::string prefix = DecodeUrlText(path) + "/";
  const auto has = [&](const char* text) { return ("/" + prefix).find(text) != std::string::npos; };
  if (prefix.size() > kMaxS3PrefixBytes || has("//") || has("/./") || has("/../")) {
    return absl::InvalidArgumentError(
        "the prefix in the S3 URL is too long, or has an invalid escape or an empty, . or .. "
        "component");
  }
  return prefix;
}

// Sets the endpoint, host header and style of `location`. `style` may be empty.
Status SetS3Endpoint(std::string text, const std::string& style, S3Location* location) {
  const bool custom = !text.empty();
  if (!custom) text = AwsEndpoint("s3", location->region);
  while (text.ends_with('/')) text.pop_back();
  std::optional<ServiceUrl> url = ParseServiceUrl(text);
  if (!url || url->target != "/") {
    return absl::InvalidArgumentError(
        "the S3 endpoint must be http://HOST[:PORT] or https://HOST[:PORT]");
  }
  if (!style.empty() && style != "path" && style != "virtual-host") {
    return absl::InvalidArgumentError("the style in the S3 URL must be path or virtual-host");
  }
  // A wildcard certificate does not match a bucket name with dots.
  const bool is_dns_label = IsAlphanumericOr(location->bucket, "-") &&
                            location->bucket == absl::AsciiStrToLower(location->bucket);
  location->path_style = style.empty() ? custom || !is_dns_label : style == "path";
  if (!location->path_style) {
    if (CanonicalIp(url->host).has_value()) {
      return absl::InvalidArgumentError("style=virtual-host needs an endpoint with a DNS name");
    }
    url = ParseServiceUrl(
        StrCat(url->endpoint.scheme, "://", location->bucket, ".", url->host_header));
    if (!url) return absl::InvalidArgumentError("the bucket's name is not valid in a host name");
  }
  location->host_header = url->host_header;
  location->endpoint = url->endpoint;
  return absl::OkStatus();
}

Status CheckS3Encryption(const S3Location& location) {
  const bool uses_kms = location.sse == "aws:kms" || location.sse == "aws:kms:dsse";
  if (!location.sse.empty() && location.sse != "AES256" && !uses_kms) {
    return absl::InvalidArgumentError("sse in the S3 URL must be AES256, aws:kms or aws:kms:dsse");
  }
  if (!location.sse_kms_key_id.empty() && !uses_kms) {
    return absl::InvalidArgumentError(
        "sse-kms-key-id in the S3 URL needs sse=aws:kms or sse=aws:kms:dsse");
  }
  if (!std::ranges::all_of(location.sse_kms_key_id,
                           [](char c) { return absl::ascii_isgraph(c); })) {
    return absl::InvalidArgumentError("sse-kms-key-id in the S3 URL has an invalid character");
  }
  return absl::OkStatus();
}

}  // namespace

StatusOr<S3Location> ParseS3Url(std::string_view url, const GetVariable& variable) {
  constexpr std::string_view kScheme = "s3://";
  if (!url.starts_with(kScheme) || url.find('#') != std::string_view::npos) {
    return absl::InvalidArgumentError("an S3 URL must be s3://BUCKET/PREFIX?PARAMETERS");
  }
  const std::pair<std::string, std::string> path_and_query =
      absl::StrSplit(ToAbsl(url.substr(kScheme.size())), absl::MaxSplits('?', 1));
  const std::pair<std::string, std::string> bucket_and_prefix =
      absl::StrSplit(path_and_query.first, absl::MaxSplits('/', 1));
  S3Location location = {.bucket = bucket_and_prefix.first};
  if (!IsAlphanumericOr(location.bucket, "-._") || !absl::ascii_isalnum(location.bucket[0])) {
    return absl::InvalidArgumentError(
        "the S3 URL has no valid bucket name; put credentials in the AWS_* variables, and the "
        "server's address in the parameter endpoint");
  }
  ASSIGN_OR_RETURN(location.prefix, ParseS3Prefix(bucket_and_prefix.second));
  ASSIGN_OR_RETURN(auto parameters, ParseS3Parameters(path_and_query.second));
  const auto setting = [&](const char* parameter, std::initializer_list<const char*> variables) {
    std::string value = parameters[parameter];
    for (const char* const name : variables) {
      if (value.empty()) value = variable(name);
    }
    return value;
  };
  location.region = setting("region", {"AWS_REGION", "AWS_DEFAULT_REGION"});
  if (location.region.empty()) location.region = "us-east-1";
  if (!IsAlphanumericOr(location.region, "-_")) {
    return absl::InvalidArgumentError("the S3 region may contain only letters, digits, - and _");
  }
  const bool has_ca_parameter = parameters.contains("ca-file");
  location.ca_file = setting("ca-file", {"AWS_CA_BUNDLE"});
  RETURN_IF_ERROR(SetS3Endpoint(setting("endpoint", {"AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL"}),
                                parameters["style"], &location));
  if (has_ca_parameter && !location.endpoint.is_secure()) {
    return absl::InvalidArgumentError("ca-file in the S3 URL needs an https endpoint");
  }
  location.sse = parameters["sse"];
  location.sse_kms_key_id = parameters["sse-kms-key-id"];
  RETURN_IF_ERROR(CheckS3Encryption(location));
  return location;
}

StatusOr<std::string> ParseFileUrl(std::string_view url) {
  if (!url.starts_with("file:///")) {
    return absl::InvalidArgumentError(
        "a file URL needs an absolute path after three slashes, as in file:///var/backups/kvorum");
  }
  if (url.find_first_of("?#") != std::string_view::npos) {
    return absl::InvalidArgumentError(
        "a file URL has no parameters; write ? as %3F and # as %23 in its path");
  }
  std::string path;
  url.remove_prefix(std::string_view("file://").size());
  if (!http::PercentDecode(url, &path) || path.find('\0') != std::string::npos) {
    return absl::InvalidArgumentError("the file URL has an invalid escape; write % as %25");
  }
  while (path.size() > 1 && path.back() == '/') path.pop_back();
  return path;
}

}  // namespace kvorum::backup
