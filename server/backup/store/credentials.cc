#include "server/backup/store/credentials.h"

#include <absl/strings/ascii.h>
#include <absl/strings/str_split.h>
#include <absl/strings/strip.h>

#include <algorithm>

#include "base/files/env.h"
#include "base/go/go_quote.h"
#include "base/strings.h"
#include "server/tls/files.h"

namespace kvorum::server::backup {
namespace {

constexpr uint64_t kMaxCredentialsFileBytes = 1 << 20;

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

// Returns a value without its quotes and without a comment that follows white space.
std::string ProfileValue(absl::string_view text) {
  text = absl::StripAsciiWhitespace(text);
  if (!text.empty() && (text[0] == '"' || text[0] == '\'')) {
    const size_t end = text.find(text[0], 1);
    if (end != text.npos) return std::string(text.substr(1, end - 1));
  }
  for (const char* const comment : {" #", "\t#", " ;", "\t;"}) {
    text = text.substr(0, text.find(comment));
  }
  return std::string(absl::StripAsciiWhitespace(text));
}

StatusOr<std::string> ReadCredentialsFile(const std::string& file) {
  if (tls::IsPipe(file)) return tls::ReadWholeFile(file);
  ASSIGN_OR_RETURN(const FileInfo info, PosixEnv().Stat(file));
  if (info.size == 0 || info.size > kMaxCredentialsFileBytes) {
    return absl::InvalidArgumentError(file + " is empty or larger than 1 MiB");
  }
  return PosixEnv().ReadFile(file);
}

StatusOr<Credentials> ReadProfile(const std::string& file, const std::string& profile) {
  ASSIGN_OR_RETURN(const std::string text, ReadCredentialsFile(file));
  Credentials credentials;
  bool selected = false;
  bool found = false;
  for (absl::string_view line : absl::StrSplit(absl::StripPrefix(text, "\xEF\xBB\xBF"), '\n')) {
    line = absl::StripAsciiWhitespace(line);
    if (absl::ConsumePrefix(&line, "[")) {
      selected = absl::StripAsciiWhitespace(line.substr(0, line.find(']'))) == profile;
      found |= selected;
    } else if (const size_t equals = line.find('='); selected && equals != line.npos) {
      const std::string key =
          absl::AsciiStrToLower(absl::StripAsciiWhitespace(line.substr(0, equals)));
      const std::string value = ProfileValue(line.substr(equals + 1));
      if (key == "aws_access_key_id") credentials.access_key_id = value;
      if (key == "aws_secret_access_key") credentials.secret_access_key = value;
      if (key == "aws_session_token") credentials.session_token = value;
    }
  }
  if (!found) return absl::InvalidArgumentError(file + " has no profile " + GoQuote(profile));
  RETURN_IF_ERROR(CheckCredentials(credentials),
                  StrCat("profile ", GoQuote(profile), " in ", file));
  return credentials;
}

}  // namespace

StatusOr<std::unique_ptr<CredentialSource>> CredentialSource::Open(const GetVariable& variable) {
  // The value of a Kubernetes Secret often ends with a newline.
  const auto trimmed = [&](const char* name) {
    return std::string(absl::StripAsciiWhitespace(variable(name)));
  };
  const Credentials fixed = {trimmed("AWS_ACCESS_KEY_ID"), trimmed("AWS_SECRET_ACCESS_KEY"),
                             trimmed("AWS_SESSION_TOKEN")};
  if (!fixed.access_key_id.empty() || !fixed.secret_access_key.empty()) {
    RETURN_IF_ERROR(CheckCredentials(fixed), "AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY");
    return std::make_unique<CredentialSource>(fixed);
  }
  std::string file = variable("AWS_SHARED_CREDENTIALS_FILE");
  if (file.empty()) file = JoinPath(variable("HOME"), ".aws/credentials");
  std::string profile = variable("AWS_PROFILE");
  if (profile.empty()) profile = "default";
  const StatusOr<Credentials> initial = ReadProfile(file, profile);
  if (!initial.ok()) {
    return absl::FailedPreconditionError(StrCat(
        "no S3 credentials: ", initial.status().message(),
        "; set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or AWS_SHARED_CREDENTIALS_FILE"));
  }
  return std::make_unique<CredentialSource>(*initial, file, profile);
}

Credentials CredentialSource::Get() {
  absl::MutexLock lock(&mutex_);
  if (!file_.empty()) current_ = ReadProfile(file_, profile_).value_or(current_);
  return current_;
}

}  // namespace kvorum::server::backup
