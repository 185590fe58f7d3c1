#include "features/backup/s3/aws_profile.h"

#include <gtest/gtest.h>

namespace kvorum::backup {
namespace {

AwsProfile ProfileOf(std::string_view text, AwsFile file = AwsFile::kCredentials,
                     const std::string& name = "default") {
  return ParseAwsProfile(text, file, name).value_or(AwsProfile{{"missing", ""}});
}

TEST(AwsProfileTest, AcceptsTheFormsThatPeopleAndToolsWrite) {
  const AwsProfile expected = {{"id", "a:b"}, {"key", "c="}};
  const std::string plain = "[default]\nid = a:b\nkey = c=\n";
  std::string little_endian = "\xFF\xFE";
  std::string big_endian = "\xFE\xFF";
  for (const char c : plain) {
    little_endian += {c, '\0'};
    big_endian += {'\0', c};
  }
  for (const std::string& text : std::initializer_list<std::string>{
           plain, little_endian, big_endian, "\xEF\xBB\xBF" + plain, "[default]\nid: a:b\nkey:c=",
           "[default]\rID=a:b\rKey=c=\r", "[ default ] # x\r\n  id = a:b\r\n\tkey = c=\r\n",
           "[default]\nid\xC2\xA0= a:b\nkey = old\n# key = x\n; key: x\nkey = c=",
           "key = x\n[default]\nid = 'a:b' ; x\n[other]\nid = x\n[default]\nkey = c=  # x"}) {
    EXPECT_EQ(ProfileOf(text), expected) << text;
  }
}

TEST(AwsProfileTest, KeepsCommentSignsInValuesAndQuotesInACommand) {
  EXPECT_EQ(ProfileOf("[default]\na = #a;b\nb = \"c #d\"\ncredential_process = \"/a b\" \"c\""),
            (AwsProfile{{"a", "#a;b"}, {"b", "c #d"}, {"credential_process", "\"/a b\" \"c\""}}));
}

TEST(AwsProfileTest, SkipsNestedSettings) {
  EXPECT_EQ(ProfileOf("[default]\ns3 =\n  a = 1\n  b = 2\nb = 3"),
            (AwsProfile{{"s3", ""}, {"b", "3"}}));
}

TEST(AwsProfileTest, OnlyTheConfigFileHasThePrefixProfile) {
  const char* const text = "[default]\na=1\n[x]\na=2\n[profile  x]\na=3\n[y]\n[sso-session y]\n";
  EXPECT_EQ(ProfileOf(text, AwsFile::kConfig)["a"], "1");
  EXPECT_EQ(ProfileOf(text, AwsFile::kCredentials, "x")["a"], "2");
  EXPECT_EQ(ProfileOf(text, AwsFile::kConfig, "x")["a"], "3");
  EXPECT_FALSE(ParseAwsProfile(text, AwsFile::kConfig, "y").has_value());
}

}  // namespace
}  // namespace kvorum::backup
