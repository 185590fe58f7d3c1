#include "features/backup/s3/credential_process.h"

#include <gmock/gmock.h>

#include "tests/testing/expect_ok.h"

namespace kvorum::backup {
namespace {

StatusOr<IssuedCredentials> FromProcessOutput(const std::string& output) {
  ASSIGN_OR_RETURN(const CredentialProvider provider, NewProcessProvider("echo '" + output + "'"));
  Cancellation cancellation;
  return provider.fetch(cancellation);
}

TEST(CredentialProcessTest, SplitsTheCommandWithoutAShell) {
  ASSERT_OK_AND_ASSIGN(
      const auto words,
      SplitCommand(R"( "/a b/c"  --x="1 2" '"\' "" a\ b "\"\n" $HOME ~ a#b;c # comment)"));
  EXPECT_THAT(words, ::testing::ElementsAre("/a b/c", "--x=1 2", "\"\\", "", "a b", "\"\\n",
                                            "$HOME", "~", "a#b;c"));
  for (const char* invalid : {"", " # comment", "a \"b", "a 'b"}) {
    EXPECT_CODE(kInvalidArgument, SplitCommand(invalid)) << invalid;
  }
}

TEST(CredentialProcessTest, ParsesTemporaryAndPermanentCredentials) {
  const std::string keys = R"({"Version": 1, "AccessKeyId": "a", "SecretAccessKey": "b\u002b", )";
  ASSERT_OK_AND_ASSIGN(auto issued, FromProcessOutput(keys + R"("Expiration": null})"));
  EXPECT_EQ(issued.credentials, (Credentials{"a", "b+", ""}));
  EXPECT_FALSE(issued.lifetime.has_value());

  ASSERT_OK_AND_ASSIGN(issued, FromProcessOutput(keys + R"("X": {"AccessKeyId": ["x"]},
      "SessionToken": "c", "Expiration": "9999-01-01T00:00:00.5+01:00"})"));
  EXPECT_EQ(issued.credentials, (Credentials{"a", "b+", "c"}));
  EXPECT_EQ(issued.lifetime, kLongestWait);
}

TEST(CredentialProcessTest, RejectsInvalidOutputWithoutQuotingIt) {
  const std::string keys = R"({"AccessKeyId": "a", "SecretAccessKey": "SECRET")";
  for (const std::string& output :
       {std::string("SECRET"), keys, keys + "}", keys + R"(, "Version": 2})",
        keys + R"(, "Version": 1} SECRET)", keys + R"(, "Version": 1, "Expiration": "SECRET"})",
        keys + R"(, "Version": 1, "Expiration": "2001-01-01T00:00:00Z"})",
        keys + R"(, "Version": 1, "SessionToken": "SECRET\r\nHeader: x"})",
        std::string(R"({"Version": 1, "SecretAccessKey": "SECRET"})")}) {
    const std::string error = FromProcessOutput(output).status().ToString();
    EXPECT_THAT(error, ::testing::HasSubstr("credential_process \"echo\": ")) << output;
    EXPECT_THAT(error, ::testing::Not(::testing::HasSubstr("SECRET")));
  }
}

}  // namespace
}  // namespace kvorum::backup
