#include "features/backup/s3/credential_chain.h"

#include <absl/strings/ascii.h>
#include <absl/strings/str_join.h>

#include <optional>
#include <utility>
#include <vector>

#include "base/files/env.h"
#include "base/go/go_quote.h"
#include "base/strings.h"
#include "features/backup/s3/aws_profile.h"
#include "features/backup/s3/credential_process.h"
#include "features/backup/s3/role_credentials.h"

namespace kvorum::backup {
namespace {

// An empty result means that the step is not configured, so the chain continues.
using ChainStep = std::optional<StatusOr<CredentialProvider>>;

// With these settings, the AWS tools use another identity than the profile's keys.
constexpr const char* kIdentitySettings[] = {"role_arn", "sso_session", "sso_start_url"};
constexpr char kIdentityRemedy[] =
    "use a profile with credential_process = aws configure export-credentials --profile NAME";

class CredentialChain {
 public:
  explicit CredentialChain(const CredentialSettings& settings)
      : settings_(settings), variable_([&settings](const char* name) {
          // The value of a Kubernetes Secret often ends with a newline.
          std::string value = settings.variable(name);
          absl::StripAsciiWhitespace(&value);
          return value;
        }) {}

  StatusOr<CredentialProvider> Choose() {
    ChainStep step = FromKeys({variable_("AWS_ACCESS_KEY_ID"), variable_("AWS_SECRET_ACCESS_KEY"),
                               variable_("AWS_SESSION_TOKEN")},
                              "AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY");
    if (!step) step = FromCredentialsFile();
    if (!step) {
      step = FromWebIdentity({variable_("AWS_WEB_IDENTITY_TOKEN_FILE"), variable_("AWS_ROLE_ARN"),
                              variable_("AWS_ROLE_SESSION_NAME")});
    }
    if (!step) step = FromProfile();
    if (!step) step = FromContainer();
    if (step) return *std::move(step);
    return absl::FailedPreconditionError(
        StrCat(absl::StrJoin(notes_, "; "), "; see docs/s3.md for the sources of credentials"));
  }

 private:
  static ChainStep FromKeys(const Credentials& keys, const std::string& origin) {
    if (keys.access_key_id.empty() && keys.secret_access_key.empty()) return std::nullopt;
    if (const Status valid = CheckCredentials(keys); !valid.ok()) return WithContext(valid, origin);
    return CredentialProvider{
        .fetch = [keys](Cancellation&) { return IssuedCredentials{.credentials = keys}; },
        .is_static = true};
  }

  ChainStep FromWebIdentity(const WebIdentity& identity) const {
    if (identity.token_file.empty()) return std::nullopt;
    if (identity.role_arn.empty()) {
      return absl::InvalidArgumentError(
          "a web identity token needs AWS_ROLE_ARN, or role_arn in its profile");
    }
    const StatusOr<ServiceUrl> sts = StsUrl(variable_, settings_.region, identity.role_arn);
    if (!sts.ok()) return sts.status();
    return NewWebIdentityProvider(identity, *sts, settings_.connection);
  }

  std::string ProfileName() const {
    const std::string named = variable_("AWS_PROFILE");
    return named.empty() ? "default" : named;
  }

  ChainStep FromKeysOf(AwsProfile& profile) const {
    return FromKeys({profile["aws_access_key_id"], profile["aws_secret_access_key"],
                     profile["aws_session_token"]},
                    "profile " + GoQuote(ProfileName()));
  }

  ChainStep FromCredentialsFile() {
    StatusOr<AwsProfile> profile = ReadProfile(AwsFile::kCredentials);
    if (profile.ok()) {
      file_profile_ = *std::move(profile);
      ChainStep keys = FromKeysOf(file_profile_);
      if (keys && keys->ok()) (*keys)->warning = DescribeIgnoredIdentity();
      return keys;
    }
    // A file that is being replaced must not select another identity.
    const std::string named = variable_("AWS_SHARED_CREDENTIALS_FILE");
    if (named.empty() || named == "/dev/null") return std::nullopt;
    return WithContext(profile.status(), "AWS_SHARED_CREDENTIALS_FILE");
  }

  // Refusing such keys would stop a backup that works.
  std::string DescribeIgnoredIdentity() {
    AwsProfile config = ReadProfile(AwsFile::kConfig).value_or(AwsProfile());
    for (const char* const setting : kIdentitySettings) {
      if (file_profile_[setting].empty() && config[setting].empty()) continue;
      return StrCat("The backup ignores ", setting, " in the AWS profile ", GoQuote(ProfileName()),
                    ", and signs with the profile's keys. Remove ", setting, ", or ",
                    kIdentityRemedy, ".");
    }
    return "";
  }

  ChainStep FromProfile() {
    const std::string origin = "profile " + GoQuote(ProfileName());
    AwsProfile config = ReadProfile(AwsFile::kConfig).value_or(AwsProfile());
    AwsProfile profile = file_profile_;
    profile.insert(config.begin(), config.end());  // The credentials file has precedence.
    if (ChainStep role = FromWebIdentity({profile["web_identity_token_file"], profile["role_arn"],
                                          profile["role_session_name"]})) {
      return role;
    }
    for (const char* const setting : kIdentitySettings) {
      if (profile[setting].empty()) continue;
      return absl::FailedPreconditionError(
          StrCat(origin, " uses ", setting, ", which is not supported; ", kIdentityRemedy));
    }
    if (const std::string& command = profile["credential_process"]; !command.empty()) {
      return NewProcessProvider(command);
    }
    if (ChainStep keys = FromKeysOf(config)) return keys;
    if (variable_("AWS_PROFILE").empty() || found_profile_) return std::nullopt;
    return absl::FailedPreconditionError(absl::StrJoin(notes_, "; "));
  }

  // Returns an error if the file is unreadable or empty, and no settings if it lacks the profile.
  StatusOr<AwsProfile> ReadProfile(AwsFile file) {
    const std::string name = ProfileName();
    const bool is_config = file == AwsFile::kConfig;
    const std::string named =
        variable_(is_config ? "AWS_CONFIG_FILE" : "AWS_SHARED_CREDENTIALS_FILE");
    std::string path = !named.empty() ? named : is_config ? "~/.aws/config" : "~/.aws/credentials";
    if (path.starts_with("~/")) path = JoinPath(variable_("HOME"), path.substr(2));
    const StatusOr<std::string> text = ReadSecretFile(path);
    if (!text.ok()) {
      const bool optional = is_config && named.empty() && absl::IsNotFound(text.status());
      if (!optional) notes_.emplace_back(text.status().message());
      return text.status();
    }
    const std::optional<AwsProfile> profile = ParseAwsProfile(*text, file, name);
    found_profile_ |= profile.has_value();
    notes_.push_back(StrCat(path, profile ? " has no credentials in profile " : " has no profile ",
                            GoQuote(name)));
    return profile.value_or(AwsProfile());
  }

  ChainStep FromContainer() const {
    const StatusOr<ServiceUrl> url = ContainerCredentialsUrl(variable_);
    if (absl::IsNotFound(url.status())) return std::nullopt;
    if (!url.ok()) return url.status();
    return NewContainerProvider(variable_, *url, settings_.connection);
  }

  const CredentialSettings& settings_;
  const GetVariable variable_;
  std::vector<std::string> notes_;  // The reasons why the files have supplied no credentials.
  bool found_profile_ = false;
  AwsProfile file_profile_;  // The profile's settings in the credentials file.
};

}  // namespace

StatusOr<CredentialProvider> ChooseCredentialProvider(const CredentialSettings& settings) {
  return CredentialChain(settings).Choose();
}

}  // namespace kvorum::backup
