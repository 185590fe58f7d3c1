#include "mvcc/backend/row_summaries.h"

#include <gtest/gtest.h>

#include <limits>
#include <vector>

#include "mvcc/key_value_view.h"

namespace kvorum::mvcc {
namespace {

RowSummary Put(int64_t main, int64_t sub, std::string_view key, uint32_t row_bytes = 4096) {
  return {.row = {.revision = {Revision(main), sub}},
          .key = key,
          .created = Revision(main),
          .version = 1,
          .row_bytes = row_bytes};
}

RowSummary Tombstone(int64_t main, std::string_view key) {
  return {.row = {.revision = {Revision(main), 0}, .tombstone = true}, .key = key};
}

std::string Text(const RowSummary& summary) {
  std::string text = RevisionText(summary.row.revision) + " " + std::string(summary.key);
  if (summary.row.tombstone) return text + " deleted";
  for (const int64_t n : {summary.created.value(), summary.version, summary.lease.value(),
                          static_cast<int64_t>(summary.row_bytes)}) {
    text += " " + std::to_string(n);
  }
  return text;
}

std::optional<std::string> Build(const std::vector<RowSummary>& summaries) {
  RowSummariesBuilder builder;
  for (const RowSummary& summary : summaries) builder.Add(summary);
  return builder.Finish();
}

std::vector<std::string> Read(RowSummariesReader& reader) {
  std::vector<std::string> texts;
  while (reader.Next()) texts.push_back(Text(reader.summary()));
  return texts;
}

TEST(RowSummariesTest, RoundTrips) {
  RowSummary leased = Put(7, 2, "registry/pods/b");
  leased.lease = LeaseId(-5);
  leased.created = Revision(3);
  leased.version = std::numeric_limits<int64_t>::max();
  const std::vector<RowSummary> summaries = {
      Put(5, 0, "registry/pods/a"), Put(5, 1, "registry/pods/aa"), leased,
      Tombstone(8, "registry/pods"), Put(std::numeric_limits<int64_t>::max(), 0, "x", 0)};
  const std::optional<std::string> bytes = Build(summaries);
  ASSERT_TRUE(bytes);
  RowSummariesReader reader(*bytes);
  ASSERT_TRUE(reader.valid());
  EXPECT_EQ(reader.first(), (RowRevision{Revision(5), 0}));
  EXPECT_EQ(reader.last(), (RowRevision{Revision(std::numeric_limits<int64_t>::max()), 0}));
  EXPECT_EQ(Read(reader),
            (std::vector<std::string>{
                "5.0 registry/pods/a 5 1 0 4096", "5.1 registry/pods/aa 5 1 0 4096",
                "7.2 registry/pods/b 3 9223372036854775807 -5 4096", "8.0 registry/pods deleted",
                "9223372036854775807.0 x 9223372036854775807 1 0 0"}));
  EXPECT_TRUE(reader.complete());
}

TEST(RowSummariesTest, SummaryIsTheRecordWithoutItsValue) {
  const std::string value = KeyValueView{.key = "k",
                                         .create_revision = Revision(2),
                                         .mod_revision = Revision(4),
                                         .version = 3,
                                         .value = "v",
                                         .lease = LeaseId(9)}
                                .Encode();
  const auto put = ParseRowSummary(EncodeRowKey({Revision(4), 1}), value);
  ASSERT_TRUE(put);
  EXPECT_EQ(Text(*put), "4.1 k 2 3 9 " + std::to_string(value.size()));
  const std::string deleted = KeyValueView{.key = "k"}.Encode();
  const auto tombstone = ParseRowSummary(EncodeRowKey({Revision(5)}, true), deleted);
  ASSERT_TRUE(tombstone);
  EXPECT_EQ(Text(*tombstone), "5.0 k deleted");
  EXPECT_FALSE(ParseRowSummary("short", value));
  EXPECT_FALSE(ParseRowSummary(EncodeRowKey({Revision(4), 1}), "\x0a\x7f"));
}

TEST(RowSummariesTest, OmittedForManySmallValues) {
  const auto rows = [](int count, uint32_t row_bytes) {
    RowSummariesBuilder builder;
    for (int i = 0; i < count; ++i)
      builder.Add(Put(i + 2, 0, "key" + std::to_string(i), row_bytes));
    return builder.Finish();
  };
  EXPECT_TRUE(rows(100, 100));
  EXPECT_FALSE(rows(10000, 100));
  EXPECT_TRUE(rows(10000, 1024));
  EXPECT_LE(rows(10000, 1024)->size(), RowSummariesBuilder::kAlways + 10000 * 1024 / 32);
  EXPECT_FALSE(rows(0, 0));
}

TEST(RowSummariesTest, CorruptRecordInvalidatesTheFilesSummaries) {
  RowSummariesBuilder builder;
  builder.Add(Put(2, 0, "a"));
  builder.Corrupt();
  builder.Add(Put(3, 0, "b"));
  EXPECT_FALSE(builder.Finish());
}

TEST(RowSummariesTest, DetectsTruncation) {
  const std::optional<std::string> bytes =
      Build({Put(5, 0, "aaaa"), Put(6, 0, "aabb"), Tombstone(7, "aa"), Put(8, 0, "b")});
  for (size_t size = 0; size < bytes->size(); ++size) {
    RowSummariesReader reader(std::string_view(*bytes).substr(0, size));
    EXPECT_LT(Read(reader).size(), 4u) << size;
    EXPECT_FALSE(reader.complete()) << size;
  }
}

// For any input, revisions must ascend and the reader must stay within the buffer.
TEST(RowSummariesTest, CorruptBytesNeverYieldInvalidSummaries) {
  const std::optional<std::string> bytes =
      Build({Put(5, 0, "aaaa"), Put(6, 0, "aabb"), Tombstone(7, "aa"), Put(8, 0, "b")});
  for (size_t at = 0; at < bytes->size(); ++at) {
    for (int bit = 0; bit < 8; ++bit) {
      // Copy to the heap, where ASan detects overreads.
      std::vector<char> damaged(bytes->begin(), bytes->end());
      damaged[at] = static_cast<char>(damaged[at] ^ (1 << bit));
      RowSummariesReader reader({damaged.data(), damaged.size()});
      RowRevision before;
      while (reader.Next()) {
        ASSERT_LT(before, reader.summary().row.revision) << at << "." << bit;
        before = reader.summary().row.revision;
      }
    }
  }
}

}  // namespace
}  // namespace kvorum::mvcc
