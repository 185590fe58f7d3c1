#include "mvcc/usage/usage_report.h"

#include <google/protobuf/text_format.h>
#include <gtest/gtest.h>

#include <map>

#include "base/check.h"
#include "base/strings.h"

namespace kvorum::mvcc {
namespace {

// The sizes of the successive revisions of each key.
using RowSizes = std::map<std::string, std::vector<int64_t>>;

kvorumpb::UsageRequest UsageRequestFrom(const std::string& text) {
  kvorumpb::UsageRequest request;
  CHECK(google::protobuf::TextFormat::ParseFromString(text, &request));
  return request;
}

kvorumpb::UsageResponse ReportOn(const RowSizes& keys, const std::string& request_text) {
  kvorumpb::UsageRequest request = UsageRequestFrom(request_text);
  CHECK_OK(NormalizeUsageRequest(&request));
  UsageReport report(request);
  for (const auto& [key, rows] : keys) {
    KeyFootprint footprint;
    for (const int64_t bytes : rows) footprint.AddRow(bytes, /*tombstone=*/false);
    if (key.starts_with(request.prefix())) report.Add(key, footprint);
  }
  kvorumpb::UsageResponse response;
  report.Finish(&response);
  return response;
}

// Returns "PREFIX=BYTES(CHILD)...+OMITTED".
std::string TreeOutline(const kvorumpb::PrefixUsage& usage) {
  std::string text = StrCat(usage.prefix(), "=", usage.live_bytes() + usage.history_bytes());
  for (const auto& child : usage.children()) StrAppend(&text, "(", TreeOutline(child), ")");
  return usage.omitted_children() == 0 ? text : StrCat(text, "+", usage.omitted_children());
}

TEST(UsageReportTest, GroupsKeysByLevelLargestFirst) {
  const RowSizes keys = {{"/a", {1}},       {"/a/", {2}},     {"/a/x/1", {4}}, {"/a/y/1", {3, 5}},
                         {"/a//z/1", {16}}, {"/b/x/1", {32}}, {"c:d", {64}}};
  const auto tree = [&](const char* request) {
    return TreeOutline(ReportOn(keys, request).total());
  };
  EXPECT_EQ(tree(""), "=127(/b/=32)(/a/=30)");
  EXPECT_EQ(tree("depth: 16"), "=127(/b/=32(/b/x/=32))(/a/=30(/a//z/=16)(/a/y/=8)(/a/x/=4))");
  EXPECT_EQ(tree("prefix: '/b'"), "/b=32(/b/x/=32)");
  EXPECT_EQ(tree("prefix: '/none'"), "/none=0");
  EXPECT_EQ(tree("separator: ':'"), "=127(c:=64)");
  // The limit keeps a parent rather than its child of the same size.
  EXPECT_EQ(tree("depth: 2 limit: 1"), "=127(/b/=32+1)+1");
  EXPECT_EQ(tree("depth: 2 limit: 4"), "=127(/b/=32(/b/x/=32))(/a/=30(/a//z/=16)+2)");
}

TEST(UsageReportTest, RanksKeys) {
  const RowSizes keys = {{"a", {5}}, {"b", {1, 1, 1}}, {"c", {9, 1}}, {"d", {5}}};
  const auto names = [](const auto& ranking) {
    std::string text;
    for (const kvorumpb::KeyUsage& key : ranking) text += key.key();
    return text;
  };
  EXPECT_EQ(names(ReportOn(keys, "top_keys: 2").largest_keys()), "ca");
  EXPECT_EQ(names(ReportOn(keys, "top_keys: 9").most_revised_keys()), "bc");
  EXPECT_EQ(names(ReportOn(keys, "").largest_keys()), "");
}

TEST(UsageReportTest, LongNamesKeepTheResponseBounded) {
  RowSizes keys;
  for (int i = 1000; i < 4000; ++i) {
    keys[StrCat(i, std::string(1019, 'p'), "/", std::string(2000, 'q'), "/k")] = {1, 1};
  }
  const kvorumpb::UsageResponse usage = ReportOn(keys, "depth: 16 limit: 2000 top_keys: 100");
  EXPECT_EQ(usage.total().keys(), 3000);
  EXPECT_EQ(usage.total().children_size(), 2000);
  EXPECT_EQ(usage.largest_keys(0).key().size(), kMaxUsageNameBytes);
  EXPECT_TRUE(usage.largest_keys(0).truncated());
  EXPECT_LT(usage.ByteSizeLong(), 2'500'000u);
}

TEST(UsageReportTest, RejectsRequestsOutOfRange) {
  for (const std::string& text : std::vector<std::string>{
           "depth: -1", "depth: 17", "limit: -1", "limit: 2001", "top_keys: -1", "top_keys: 101",
           "separator: 'ab'", StrCat("prefix: '", std::string(1025, 'p'), "'")}) {
    kvorumpb::UsageRequest request = UsageRequestFrom(text);
    EXPECT_TRUE(absl::IsInvalidArgument(NormalizeUsageRequest(&request))) << text;
  }
}

}  // namespace
}  // namespace kvorum::mvcc
