#include "server/calls/page_counts.h"

#include <gtest/gtest.h>

#include "tests/mvcc/store_fixture.h"

namespace kvorum::server {
namespace {

class PageCountsTest : public mvcc::StoreTest {
 protected:
  static constexpr int64_t kKeys = 2 * PageCounts::kMinCount;
  static constexpr int64_t kPageRows = 100;

  PageCountsTest() {
    for (int64_t i = 0; i < kKeys; ++i) listed_ = Put(KeyAt(i), "v");
  }
  static std::string KeyAt(int64_t number) { return "k" + std::to_string(10'000 + number); }
  static std::string After(int64_t number) { return KeyAt(number) + '\0'; }

  // Reads a page, and expects the store's result.
  mvcc::RangeResult Page(const std::string& key, Revision revision, std::string_view end = "l",
                         bool uncounted = false) {
    const mvcc::RangeOptions options{
        .limit = kPageRows + 1, .revision = revision, .uncounted = uncounted};
    const auto source = [this](const mvcc::KeyRange& range, const mvcc::RangeOptions& given) {
      store_counts_ += given.uncounted || given.count_only ? 0 : 1;
      return store_->Range(range, given);
    };
    mvcc::RangeResult page = counts_.Range(source, {key, end}, options).value();
    const mvcc::RangeResult expected = Range(key, end, options);
    EXPECT_EQ(Text(page), Text(expected));
    EXPECT_EQ(page.count, expected.count);
    return page;
  }

  PageCounts counts_;
  Revision listed_;
  int store_counts_ = 0;  // The number of pages that the store has counted in full.
};

TEST_F(PageCountsTest, RowsSelectedByAnotherFieldAreNotAPage) {
  listed_ = Put(KeyAt(0), "newest");
  const auto source = [this](const mvcc::KeyRange& range, const mvcc::RangeOptions& given) {
    return store_->Range(range, given);
  };
  ASSERT_OK(counts_.Range(source, {"k", "l"}, {.limit = 2, .lowest = mvcc::RowField::kModified}));
  Page(After(1), listed_);
}

TEST_F(PageCountsTest, OnlyTheFirstPageIsCountedWhileKeysChange) {
  EXPECT_EQ(Page("k", Revision(0)).count, kKeys);
  for (int64_t read = kPageRows; read <= kKeys - PageCounts::kMinCount; read += kPageRows) {
    Delete(KeyAt(read + 5));
    EXPECT_EQ(Page(After(read - 1), listed_).count, kKeys - read);
  }
  EXPECT_EQ(store_counts_, 1);
}

TEST_F(PageCountsTest, ChunksWithoutACountPassItOn) {
  Page("k", listed_);
  Page(After(kPageRows - 1), listed_, "l", /*uncounted=*/true);
  Page(After(2 * kPageRows - 1), listed_);
  EXPECT_EQ(store_counts_, 1);
}

TEST_F(PageCountsTest, PagesMayBeReadFromOtherMembers) {
  Page("k", listed_);
  Delete(KeyAt(2 * kPageRows));
  Page(After(3 * kPageRows - 1), listed_);
  Page(KeyAt(6 * kPageRows + 7), listed_);
  EXPECT_EQ(store_counts_, 1);
}

TEST_F(PageCountsTest, AStartBeyondTheEndCountsNothing) {
  listed_ = Put("m", "v");
  Page("k", listed_);
  EXPECT_EQ(Page("n", listed_).count, 0);
}

TEST_F(PageCountsTest, ALongKeyIsNotRemembered) {
  const std::string end(PageCounts::kMaxKeyBytes + 1, 'l');
  Page("k", listed_, end);
  Page(After(kPageRows - 1), listed_, end);
  EXPECT_EQ(store_counts_, 2);
}

TEST_F(PageCountsTest, AnotherRangeOrRevisionIsCounted) {
  Page("k", listed_);
  Delete(KeyAt(kKeys - 1));
  Page(After(kPageRows - 1), Revision(0));
  Page(After(kPageRows - 1), listed_ - 7);
  Page(After(kPageRows - 1), listed_, KeyAt(kKeys - 3));
  Page(KeyAt(kPageRows - 1), listed_);
  EXPECT_EQ(store_counts_, 5);
}

TEST_F(PageCountsTest, ACompactedRevisionIsAnError) {
  Page("k", listed_);
  ASSERT_EQ(store_->Compact(Put("a", "")), mvcc::Error::kNone);
  EXPECT_EQ(Page(After(kPageRows - 1), listed_).error, mvcc::Error::kCompacted);
}

TEST_F(PageCountsTest, AbandonedListsAreForgotten) {
  for (int64_t i = 0; i <= int64_t{PageCounts::kMaxPages}; ++i) Page("k", listed_ - i);
  store_counts_ = 0;
  Page(After(kPageRows - 1), listed_ - 1);
  EXPECT_EQ(store_counts_, 0);
  Page(After(kPageRows - 1), listed_);
  EXPECT_EQ(store_counts_, 1);
}

}  // namespace
}  // namespace kvorum::server
