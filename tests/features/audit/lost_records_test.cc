#include "features/audit/lost_records.h"

#include <random>
#include <set>

#include "features/audit/search.h"
#include "tests/features/audit/log_fixture.h"

namespace kvorum::audit {
namespace {

class LostRecordsTest : public LogFixture {
 protected:
  void SetUp() override {
    options_.max_bytes = 600;
    options_.max_files = 0;
    Reopen();
    ASSERT_OK(Write({.type = "start", .revision = Revision(1)}));
  }
  void Put(int count) {
    for (int i = 0; i < count; ++i) Write(PutRecord("k", ++revision_)).IgnoreError();
  }
  void Truncate(const std::string& path, uint64_t size) {
    auto file = env_.Open(path, OpenMode::kReadWrite);
    if (!file.ok()) return;
    ASSERT_OK((*file)->Truncate(std::min(size, *(*file)->Size())));
  }

  // Reads one line for each response, and calls `between_pages` after the first. Requires that each
  // revision is found or lies in a gap. Returns the gaps.
  std::string Search(const std::function<void()>& between_pages = [] {}) {
    writer_->WriteQueued(/*sync=*/false).IgnoreError();
    Gaps unwritten = writer_->AwaitWritten(TimePoint::min());
    kvorumpb::AuditSearchRequest request;
    request.set_key("k");
    std::set<int64_t> explained;
    std::string gaps;
    do {
      kvorumpb::AuditSearchResponse page;
      EXPECT_OK(SearchLog(
          env_, options_, std::exchange(unwritten, {}), request, [] { return true; }, &page));
      if (request.cursor().empty()) between_pages();
      for (const auto& change : page.changes()) explained.insert(change.revision());
      for (const auto& gap : page.gaps()) {
        StrAppend(&gaps, gap.reason(), " ", gap.first_revision(), "-", gap.last_revision(), ";");
        const int64_t last = gap.last_revision() == 0 ? revision_ : gap.last_revision();
        for (int64_t i = gap.first_revision(); i <= last; ++i) explained.insert(i);
      }
      request.set_cursor(page.next_cursor());
    } while (!request.cursor().empty());
    for (int64_t i = 2; i <= revision_; ++i) EXPECT_TRUE(explained.contains(i)) << i << " " << gaps;
    return gaps;
  }

  int64_t revision_ = 1;
};

TEST_F(LostRecordsTest, RotationAndRestartsLeaveNoGap) {
  for (int i = 0; i < 10; ++i) {
    Put(3);
    Reopen();
  }
  EXPECT_EQ(Search(), "");
}

TEST_F(LostRecordsTest, AFullDiskIsAGapBeforeItsRecordCanBeWritten) {
  Put(1);
  ASSERT_OK(writer_->WriteQueued(/*sync=*/true));
  FillAuditDisk(env_);
  Put(2);
  EXPECT_EQ(Search(), "write error 3-4;");
  env_.ClearFaults();
  EXPECT_EQ(Search(), "write error 3-4;");
}

TEST_F(LostRecordsTest, RecordsThatWaitForAStalledDiskAreAGap) {
  writer_->Append(PutRecord("k", 2));
  EXPECT_EQ(writer_->AwaitWritten(TimePoint::min()).at("not written yet").first_revision,
            Revision(2));
}

TEST_F(LostRecordsTest, AFileThatIsEmptiedWhileTheDiskIsFullIsAGap) {
  Put(2);
  FillAuditDisk(env_);
  Put(1);
  env_.ClearFaults();
  Truncate(kLogPath, 0);
  EXPECT_THAT(Search(), ::testing::HasSubstr("file lost 1-4;"));
}

TEST_F(LostRecordsTest, TheWriterContinuesAtItsPathAfterARename) {
  Put(7);
  ASSERT_OK(env_.Rename(kLogPath, "/logs/audit.log.1"));
  Put(1);
  EXPECT_EQ(Search(), "file lost 5-8;");
  EXPECT_EQ(RecordsOf(env_, "change").size(), 1u);
}

TEST_F(LostRecordsTest, TheGapOfARotatedFileCoversOnlyThatFile) {
  Put(15);
  ASSERT_OK(env_.RemoveFile(RotatedPath(kLogPath, 2)));
  EXPECT_EQ(Search(), "file lost 5-10;");
}

TEST_F(LostRecordsTest, AFileThatIsTruncatedDuringASearchIsAGap) {
  Put(7);
  EXPECT_THAT(Search([this] { Truncate(kLogPath, 0); }), ::testing::HasSubstr("file lost"));
}

TEST_F(LostRecordsTest, OverwrittenLinesAreAGap) {
  Put(3);
  ASSERT_OK((*env_.Open(kLogPath, OpenMode::kReadWrite))->WriteAt(200, std::string(20, '\0')));
  EXPECT_EQ(Search(), "damaged 2-4;");
}

TEST_F(LostRecordsTest, AMissingFileOfAnEarlierReleaseIsAGap) {
  ASSERT_OK(env_.RemoveAll("/logs"));
  ASSERT_OK(env_.CreateDirs("/logs"));
  for (const int number : {1, 2, 4}) {
    ASSERT_OK(env_.WriteFile(RotatedPath(kLogPath, number),
                             StrCat(R"({"time":"2024-01-01T00:00:00.000000Z")",
                                    EncodeLine(PutRecord("k", number)).text)));
  }
  Reopen();
  revision_ = 4;
  EXPECT_EQ(Search(), "file lost 2-4;");
}

TEST_F(LostRecordsTest, NoSequenceOfAccidentsHidesARecord) {
  for (unsigned seed = 0; seed < 100 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    std::mt19937 random(seed);
    ASSERT_OK(env_.RemoveAll("/logs"));
    revision_ = 1;
    SetUp();
    for (int step = 0; step < 6; ++step) {
      Put(static_cast<int>(random() % 8));
      const std::string path = random() % 2 == 0 ? kLogPath : RotatedPath(kLogPath, random() % 5);
      switch (random() % 4) {
        case 0:
          env_.RemoveFile(path).IgnoreError();
          break;
        case 1:
          Truncate(path, random() % 2 == 0 ? 0 : random() % 400);
          break;
        case 2:
          FillAuditDisk(env_);
          Put(1);
          env_.ClearFaults();
          break;
        default:
          env_.Rename(path, path + ".gz").IgnoreError();
      }
    }
    Search();
  }
}

}  // namespace
}  // namespace kvorum::audit
