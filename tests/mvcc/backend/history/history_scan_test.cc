#include "mvcc/backend/history/history_scan.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <vector>

#include "mvcc/backend/backend.h"
#include "mvcc/key_value_view.h"
#include "tests/mvcc/expect_two_passes.h"
#include "tests/testing/expect_ok.h"
#include "tests/testing/fault_env.h"

namespace kvorum::mvcc {
namespace {

class HistoryScanTest : public ::testing::Test {
 protected:
  HistoryScanTest() {
    EXPECT_OK(files_.CreateDirs("/store"));
    auto backend = OpenBackend({.env = &files_, .directory = "/store", .create = true});
    EXPECT_OK(backend.status());
    backend_ = *std::move(backend);
  }

  // Writes an SST file with revisions `first`, `first` + `step`, ... up to `last`. It has row
  // summaries if the values are large, and none if they are small and numerous.
  void WriteFile(int64_t first, int64_t last, int64_t step, size_t value_bytes) {
    const std::string value(value_bytes, 'v');
    for (int64_t main = first; main <= last; main += step) {
      const std::string key = "some/key/of/medium/length/" + std::to_string(main * 7919);
      const KeyValueView row{.key = key,
                             .create_revision = Revision(main),
                             .mod_revision = Revision(main),
                             .version = 1,
                             .value = value};
      backend_->batch().Put(Bucket::kKey, EncodeRowKey({Revision(main), 0}), row.Encode());
      written_.push_back(main);
    }
    ASSERT_OK(backend_->Commit({.index = Index(1), .term = Term(1)}, {}));
    ASSERT_OK(backend_->Flush());
  }
  // Returns the visited revisions in order, and counts those without a value in `summaries_only`.
  std::vector<int64_t> Visit(int64_t* summaries_only) {
    std::vector<int64_t> seen;
    *summaries_only = 0;
    EXPECT_OK(backend_->VisitHistory([&](const RowSummary& summary, std::string_view value) {
      seen.push_back(summary.row.revision.main.value());
      if (value.empty()) ++*summaries_only;
      return absl::OkStatus();
    }));
    ExpectTwoPassesAlike(*backend_->NewTwoPassIterator());
    return seen;
  }
  std::vector<int64_t> Written() {
    std::sort(written_.begin(), written_.end());
    return written_;
  }

  static constexpr size_t kLarge = 8192;
  static constexpr size_t kSmall = 8;

  FaultEnv files_;
  std::unique_ptr<Backend> backend_;
  std::vector<int64_t> written_;
};

TEST_F(HistoryScanTest, ReadsOrderedFilesFromTheirSummariesWhereAvailable) {
  WriteFile(1000, 1099, 1, kLarge);
  WriteFile(2000, 3999, 1, kSmall);
  WriteFile(5000, 5099, 1, kLarge);
  int64_t summaries_only = 0;
  EXPECT_EQ(Visit(&summaries_only), Written());
  EXPECT_EQ(summaries_only, 200);
}

// Files do not overlap while revisions only grow, but a row that startup skipped would be lost.
TEST_F(HistoryScanTest, DoesNotSkipRecordsThatOverlapASummarizedRange) {
  WriteFile(1000, 9000, 100, kLarge);
  WriteFile(2001, 3999, 2, kSmall);  // More rows, between those of the first file.
  WriteFile(20000, 20099, 1, kLarge);
  int64_t summaries_only = 0;
  EXPECT_EQ(Visit(&summaries_only), Written());
  EXPECT_EQ(summaries_only, 100) << "the third file has nothing to do with it";
}

TEST_F(HistoryScanTest, SummariesOfTwoFilesMayInterleave) {
  WriteFile(1000, 9000, 100, kLarge);
  WriteFile(1050, 12000, 100, kLarge);
  WriteFile(5001, 5099, 2, kLarge);
  int64_t summaries_only = 0;
  EXPECT_EQ(Visit(&summaries_only), Written());
  EXPECT_EQ(summaries_only, 0);
}

}  // namespace
}  // namespace kvorum::mvcc
