#include "cmd/kvorumutl/database/rewrite.h"

#include <gtest/gtest.h>

#include "mvcc/boltfile/checker.h"
#include "mvcc/boltfile/file_checksum.h"
#include "tests/cmd/kvorumutl/tool_fixture.h"

namespace kvorum::utl {
namespace {

class RewriteTest : public ToolTest {
 protected:
  StatusOr<Buckets> Rewrite(const std::string& image, const DatabaseChange& change) {
    mvcc::boltfile::StringFile from(image);
    ASSIGN_OR_RETURN(const auto to, env_.Open("/to", OpenMode::kTruncate));
    RETURN_IF_ERROR(RewriteDatabase(from, change, *to));
    RETURN_IF_ERROR(mvcc::boltfile::Check(*to).status());
    return ReadImage(*to);
  }
};

TEST_F(RewriteTest, KeepsRecordsWithoutChanges) {
  Buckets buckets = SmallDatabase();
  buckets["zoo"] = {{"lion", std::string(100'000, 'l')}};
  for (int i = 0; i < 5000; ++i) buckets["key"].insert(KeyRow(100 + i, "k" + std::to_string(i)));
  ASSERT_OK_AND_ASSIGN(const Buckets rows, Rewrite(*WriteImage(buckets), {}));
  EXPECT_EQ(rows, buckets);
}

TEST_F(RewriteTest, AddsReplacesAndOmitsRecordsInOrder) {
  const Buckets before = {{"b", {{"k1", "1"}, {"k3", "3"}, {"k5", "5"}}}, {"c", {{"x", "y"}}}};
  const DatabaseChange change = {{"a", {}},
                                 {"b",
                                  {.rows = {{"k0", "new"},
                                            {"k1", std::nullopt},
                                            {"k3", "other"},
                                            {"k4", "new"},
                                            {"k6", "new"},
                                            {"none", std::nullopt}}}},
                                 {"c", {.clear = true, .rows = {{"z", "1"}}}}};
  ASSERT_OK_AND_ASSIGN(const Buckets rows, Rewrite(*WriteImage(before), change));
  const Buckets after = {
      {"a", {}},
      {"b", {{"k0", "new"}, {"k3", "other"}, {"k4", "new"}, {"k5", "5"}, {"k6", "new"}}},
      {"c", {{"z", "1"}}}};
  EXPECT_EQ(rows, after);
}

TEST_F(RewriteTest, OnePassWritesTheSameBytesAsTwoPassesAndAChecksum) {
  for (const size_t bytes : {size_t{1}, size_t{3} << 20}) {
    const std::string image = *WriteImage({{"b", {{"k", std::string(bytes, 'v')}}}});
    ASSERT_OK(env_.WriteFile("/from", image));
    ASSERT_OK(mvcc::boltfile::AddFileChecksum(env_, "/from"));
    const int64_t before = env_.bytes_read();
    ASSERT_OK(RewriteDatabase(**env_.Open("/from", OpenMode::kRead), {},
                              **env_.Open("/to", OpenMode::kTruncate)));
    EXPECT_LT(env_.bytes_read() - before, std::ssize(image) * 3 / 2);
    EXPECT_TRUE(env_.ReadFile("/to") == env_.ReadFile("/from"));
  }
}

TEST_F(RewriteTest, ReportsACorruptFile) {
  std::string image = *WriteImage(SmallDatabase());
  image[3 * mvcc::boltfile::kPageBytes] ^= 1;
  EXPECT_CODE(kDataLoss, Rewrite(image, {}));
  EXPECT_CODE(kDataLoss, Rewrite("no database", {}));
}

}  // namespace
}  // namespace kvorum::utl
