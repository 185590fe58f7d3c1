#include "cmd/kvorum/flags/prefix_quota_flag.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "base/strings.h"

namespace kvorum::flags {
namespace {

std::string ParsedQuotas(const std::string& text) {
  const auto quotas = ParsePrefixQuotas(text);
  if (!quotas.ok()) return std::string(quotas.status().message());
  std::string result;
  for (const prefix_quota::Quota& quota : *quotas)
    StrAppend(&result, quota.prefix, " ", quota.bytes, ";");
  return result;
}

TEST(PrefixQuotaFlagTest, SortsEntriesAndAppliesUnits) {
  EXPECT_EQ(ParsedQuotas(""), "");
  EXPECT_EQ(ParsedQuotas("/b/=2kB,/a=x/=7,/b/c/=4GiB,"), "/a=x/ 7;/b/ 2000;/b/c/ 4294967296;");
}

TEST(PrefixQuotaFlagTest, RejectsInvalidEntries) {
  std::string many;
  for (int i = 0; i < 1025; ++i) StrAppend(&many, i, "=1,");
  const std::pair<std::string, const char*> cases[] = {
      {"/a/", "expected PREFIX=BYTES"},
      {"=1", "expected PREFIX=BYTES"},
      {"/a/=", "a number of bytes"},
      {"/a/=0", "must be positive"},
      {"/a/=-1", "a number of bytes"},
      {"/a/=1G", "ambiguous"},
      {"/a/=9000000000GiB", "out of range"},
      {"/a/=1;/b/=1;", "with commas"},
      {"\xff=1", "UTF-8"},
      {std::string(257, 'p') + "=1", "at most 256 bytes"},
      {"/a/=1,/b/=1,/a/=2", "\"/a/\" more than once"},
      {many, "more than 1024 entries"}};
  for (const auto& [text, error] : cases) {
    EXPECT_THAT(ParsedQuotas(text), ::testing::HasSubstr(error));
  }
}

}  // namespace
}  // namespace kvorum::flags
