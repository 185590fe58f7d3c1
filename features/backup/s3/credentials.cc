#include "features/backup/s3/credentials.h"

#include <absl/strings/ascii.h>
#include <absl/time/time.h>

#include <algorithm>
#include <utility>

#include "base/files/env.h"
#include "base/strings.h"
#include "net/protojson/json_reader.h"
#include "net/protojson/json_scanner.h"
#include "net/tls/files/files.h"

namespace kvorum::backup {
namespace {

constexpr uint64_t kMaxSecretFileBytes = 1 << 20;

bool IsOneJsonObject(std::string_view text) {
  protojson::JsonScanner scanner;
  size_t used = 0;
  return text.starts_with('{') &&
         scanner.Feed(text, &used) == protojson::JsonScanner::State::kValue && used == text.size();
}

}  // namespace

Status CheckCredentials(const Credentials& credentials) {
  if (credentials.access_key_id.empty()) {
    return absl::InvalidArgumentError("the access key ID is missing");
  }
  if (credentials.secret_access_key.empty()) {
    return absl::InvalidArgumentError("the secret access key is missing");
  }
  if (std::ranges::any_of(credentials.access_key_id + credentials.session_token,
                          [](char c) { return !absl::ascii_isgraph(c); })) {
    return absl::InvalidArgumentError(
        "the access key ID or session token has an invalid character");
  }
  return absl::OkStatus();
}

StatusOr<IssuedCredentials> WithExpiration(Credentials credentials, const std::string& expiration,
                                           WallTime now) {
  RETURN_IF_ERROR(CheckCredentials(credentials));
  IssuedCredentials issued = {.credentials = std::move(credentials)};
  if (expiration.empty()) return issued;
  absl::Time end;
  if (!absl::ParseTime(absl::RFC3339_full, expiration, &end, nullptr)) {
    return absl::InvalidArgumentError("the expiration is not an RFC 3339 time");
  }
  const absl::Duration left = end - absl::FromUnixNanos(now.time_since_epoch().count());
  if (left <= absl::ZeroDuration()) {
    return absl::FailedPreconditionError(
        StrCat("the new credentials expired at ",
               absl::FormatTime(absl::RFC3339_sec, end, absl::UTCTimeZone()),
               "; check this host's clock"));
  }
  issued.lifetime = std::min(absl::ToChronoNanoseconds(left), kLongestWait);
  return issued;
}

StatusOr<std::string> ReadSecretFile(const std::string& path) {
  if (tls::IsPipe(path)) return tls::ReadWholeFile(path);
  ASSIGN_OR_RETURN(const FileInfo info, PosixEnv().Stat(path));
  if (info.size == 0) return absl::InvalidArgumentError(path + " is empty");
  if (info.size > kMaxSecretFileBytes) {
    return absl::InvalidArgumentError(path + " is larger than 1 MiB");
  }
  return PosixEnv().ReadFile(path);
}

StatusOr<std::string> ReadTokenFile(const std::string& path) {
  ASSIGN_OR_RETURN(std::string token, ReadSecretFile(path));
  absl::StripAsciiWhitespace(&token);
  if (token.empty()) return absl::InvalidArgumentError(path + " is empty");
  return token;
}

std::optional<std::map<std::string, std::string>> ParseJsonFields(std::string_view text) {
  using Kind = protojson::JsonToken::Kind;
  text = ToStd(absl::StripAsciiWhitespace(ToAbsl(text)));
  if (!IsOneJsonObject(text)) return std::nullopt;
  std::map<std::string, std::string> fields;
  protojson::JsonReader reader(text);
  std::string name;
  int depth = 0;
  for (protojson::JsonToken token; reader.Read(&token);) {
    if (token.kind == Kind::kEnd) return fields;
    if (token.kind == Kind::kOpen || token.kind == Kind::kList) ++depth;
    if (token.kind == Kind::kClose || token.kind == Kind::kListEnd) --depth;
    if (depth != 1) continue;
    if (token.kind == Kind::kName) name = absl::AsciiStrToLower(token.text);
    if (token.kind == Kind::kString) fields[name] = token.text;
    if (token.kind == Kind::kNumber) fields[name] = token.raw;
  }
  return std::nullopt;
}

}  // namespace kvorum::backup
