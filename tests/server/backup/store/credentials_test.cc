#include "server/backup/store/credentials.h"

#include "tests/server/backup/store/variables.h"
#include "tests/testing/expect_ok.h"
#include "tests/testing/temp_dir.h"

namespace kvorum::server::backup {
namespace {

TEST(CredentialsTest, VariablesComeFirstAndMustBeComplete) {
  ASSERT_OK_AND_ASSIGN(const auto source,
                       CredentialSource::Open(Variables({{"AWS_ACCESS_KEY_ID", "id\n"},
                                                         {"AWS_SECRET_ACCESS_KEY", "secret"},
                                                         {"AWS_SESSION_TOKEN", "token"},
                                                         {"AWS_PROFILE", "missing"}})));
  EXPECT_EQ(source->Get(), (Credentials{"id", "secret", "token"}));
  EXPECT_CODE(kInvalidArgument, CredentialSource::Open(Variables({{"AWS_ACCESS_KEY_ID", "id"}})));
}

TEST(CredentialsTest, ReadsTheProfileAndFollowsCompleteChanges) {
  const TempDir home;
  const std::string file = home / ".aws/credentials";
  EXPECT_CODE(kFailedPrecondition, CredentialSource::Open(Variables({{"HOME", home.path()}})));
  ASSERT_OK(PosixEnv().CreateDir(home / ".aws"));
  ASSERT_OK(PosixEnv().WriteFile(file,
                                 "[default]\r\naws_access_key_id = a\r\n# aws_access_key_id = c\r\n"
                                 "aws_secret_access_key = b=\r\n[other]\naws_access_key_id=x\n"
                                 "aws_secret_access_key=y\naws_session_token=z"));
  const auto open_profile = [&](const char* profile) {
    return CredentialSource::Open(
        Variables({{"AWS_SHARED_CREDENTIALS_FILE", file}, {"AWS_PROFILE", profile}}));
  };
  EXPECT_CODE(kFailedPrecondition, open_profile("missing"));
  ASSERT_OK_AND_ASSIGN(const auto other, open_profile("other"));
  EXPECT_EQ(other->Get(), (Credentials{"x", "y", "z"}));

  ASSERT_OK_AND_ASSIGN(const auto source,
                       CredentialSource::Open(Variables({{"HOME", home.path()}})));
  for (const char* partial : {"", "[default]\naws_access_key_id = new\n"}) {
    ASSERT_OK(PosixEnv().WriteFile(file, partial));
    EXPECT_EQ(source->Get(), (Credentials{"a", "b="}));
  }
  ASSERT_OK(PosixEnv().WriteFile(file, "[default]\naws_access_key_id=c\naws_secret_access_key=d"));
  EXPECT_EQ(source->Get(), (Credentials{"c", "d"}));
}

TEST(CredentialsTest, IgnoresABomQuotesAndComments) {
  const TempDir dir;
  ASSERT_OK(PosixEnv().WriteFile(dir / "file",
                                 "\xEF\xBB\xBF[default]\naws_access_key_id = #a;b  # old\n"
                                 "aws_secret_access_key = \"c #d\" ; new\naws_session_token='e'"));
  ASSERT_OK_AND_ASSIGN(
      const auto source,
      CredentialSource::Open(Variables({{"AWS_SHARED_CREDENTIALS_FILE", dir / "file"}})));
  EXPECT_EQ(source->Get(), (Credentials{"#a;b", "c #d", "e"}));
}

}  // namespace
}  // namespace kvorum::server::backup
