#include "features/backup/s3/credential_chain.h"

#include <gmock/gmock.h>

#include "base/strings.h"
#include "tests/features/backup/s3/scripted_server.h"
#include "tests/features/backup/s3/variables.h"
#include "tests/testing/expect_ok.h"
#include "tests/testing/temp_dir.h"

namespace kvorum::backup {
namespace {

using ::testing::HasSubstr;

class CredentialChainTest : public ::testing::Test {
 protected:
  void SetUp() override { ASSERT_OK(PosixEnv().CreateDir(home_ / ".aws")); }

  void Write(const std::string& name, const std::string& text) {
    ASSERT_OK(PosixEnv().WriteFile(home_ / name, text));
  }
  static std::string Keys(const std::string& id) {
    return "aws_access_key_id = " + id + "\naws_secret_access_key = s\n";
  }
  // Returns the access key ID or the error.
  std::string Chosen() {
    const auto provider = ChooseCredentialProvider({.variable = Variables(variables_)});
    if (!provider.ok()) return provider.status().ToString();
    Cancellation cancellation;
    const StatusOr<IssuedCredentials> issued = provider->fetch(cancellation);
    return issued.ok() ? issued->credentials.access_key_id : issued.status().ToString();
  }

  const TempDir home_;
  ScriptedServer server_;
  std::map<std::string, std::string> variables_ = {
      {"HOME", home_.path()}, {"AWS_ENDPOINT_URL_STS", "http://" + server_.address()}};
};

TEST_F(CredentialChainTest, EachSourceOverridesTheLaterOnes) {
  EXPECT_THAT(Chosen(), HasSubstr(home_ / ".aws/credentials"));
  variables_["AWS_CONTAINER_CREDENTIALS_FULL_URI"] = "http://" + server_.address();
  server_.Add(200, R"({"AccessKeyId": "container", "SecretAccessKey": "s"})");
  EXPECT_EQ(Chosen(), "container");

  std::string config = "[default]\n" + Keys("config");
  Write(".aws/config", config);
  EXPECT_EQ(Chosen(), "config");
  config +=
      R"(credential_process = echo '{"Version":1,"AccessKeyId":"process","SecretAccessKey":"s"}')";
  Write(".aws/config", config);
  EXPECT_EQ(Chosen(), "process");

  Write("token", "jwt");
  Write(".aws/config",
        config + "\nrole_arn = of-profile\nweb_identity_token_file = " + home_ / "token");
  server_.Add(403);
  EXPECT_THAT(Chosen(), HasSubstr("AssumeRoleWithWebIdentity"));
  EXPECT_THAT(server_.Take().back().body, HasSubstr("RoleArn=of-profile&RoleSessionName=kvorum-"));

  variables_["AWS_WEB_IDENTITY_TOKEN_FILE"] = home_ / "token";
  EXPECT_THAT(Chosen(), HasSubstr("needs AWS_ROLE_ARN"));
  variables_.insert({{"AWS_ROLE_ARN", "of-variable"}, {"AWS_ROLE_SESSION_NAME", "n"}});
  server_.Add(403);
  EXPECT_THAT(Chosen(), HasSubstr("AssumeRoleWithWebIdentity"));
  EXPECT_THAT(server_.Take().back().body, HasSubstr("RoleArn=of-variable&RoleSessionName=n&"));

  Write(".aws/credentials", "[default]\n" + Keys("file"));
  server_.Add(403);  // Fails the test instead of stalling it if STS is contacted.
  EXPECT_EQ(Chosen(), "file");

  variables_["AWS_ACCESS_KEY_ID"] = "variable\n";
  EXPECT_THAT(Chosen(), HasSubstr("the secret access key is missing"));
  variables_["AWS_SECRET_ACCESS_KEY"] = "s";
  EXPECT_EQ(Chosen(), "variable");
}

TEST_F(CredentialChainTest, VariablesNameTheFilesAndTheProfile) {
  Write("credentials", "[default]\n" + Keys("a") + "[second]\n" + Keys("b"));
  Write("config", "[profile third]\n" + Keys("c"));
  variables_.insert(
      {{"AWS_SHARED_CREDENTIALS_FILE", home_ / "credentials"}, {"AWS_CONFIG_FILE", "~/config"}});
  EXPECT_EQ(Chosen(), "a");
  variables_["AWS_PROFILE"] = "second";
  EXPECT_EQ(Chosen(), "b");
  variables_["AWS_PROFILE"] = "third";
  EXPECT_EQ(Chosen(), "c");
}

TEST_F(CredentialChainTest, UnusableNamedFileNeverSelectsAnotherIdentity) {
  variables_.insert({{"AWS_CONTAINER_CREDENTIALS_FULL_URI", "http://" + server_.address()},
                     {"AWS_SHARED_CREDENTIALS_FILE", home_ / "credentials"}});
  server_.Add(200, R"({"AccessKeyId": "container", "SecretAccessKey": "s"})");
  ASSERT_THAT(Chosen(), HasSubstr("AWS_SHARED_CREDENTIALS_FILE"));
  Write("credentials", "");
  ASSERT_THAT(Chosen(), HasSubstr("is empty"));
  variables_["AWS_SHARED_CREDENTIALS_FILE"] = "/dev/null";
  EXPECT_EQ(Chosen(), "container");
}

TEST_F(CredentialChainTest, UnusableProfileNeverSelectsAnotherIdentity) {
  variables_["AWS_CONTAINER_CREDENTIALS_FULL_URI"] = "http://" + server_.address();
  Write(".aws/credentials", "[half]\naws_access_key_id = a");
  Write(".aws/config", "[profile role]\nrole_arn = r\n[profile sso]\nsso_session = s");
  for (const auto& [profile, error] :
       std::map<std::string, std::string>{{"half", "the secret access key is missing"},
                                          {"role", "role_arn, which is not supported"},
                                          {"sso", "sso_session, which is not supported"},
                                          {"typo", "has no profile \"typo\""}}) {
    variables_["AWS_PROFILE"] = profile;
    EXPECT_THAT(Chosen(), HasSubstr(error));
  }
}

}  // namespace
}  // namespace kvorum::backup
