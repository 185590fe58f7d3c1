#include "cmd/kvorumutl/database/rewrite.h"

#include <gtest/gtest.h>

#include "mvcc/boltfile/checker.h"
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

TEST_F(RewriteTest, ReportsACorruptFile) {
  std::string image = *WriteImage(SmallDatabase());
  image[3 * mvcc::boltfile::kPageBytes] ^= 1;
  EXPECT_CODE(kDataLoss, Rewrite(image, {}));
  EXPECT_CODE(kDataLoss, Rewrite("no database", {}));
}

}  // namespace
}  // namespace kvorum::utl
