#include "mvcc/backend/corruption.h"

#include <absl/synchronization/mutex.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cerrno>
#include <cstring>
#include <string>

#include "base/random.h"
#include "mvcc/boltfile/import.h"
#include "tests/mvcc/store_fixture.h"
#include "tests/testing/damage_file.h"

namespace kvorum::mvcc {
namespace {

class CorruptionHandlerTest : public StoreTest {
 protected:
  static constexpr int kKeys = 40;

  void SetUp() override {
    const std::unique_ptr<Random> random = NewSeededRandom(1);
    for (int i = 0; i < kKeys; ++i) {
      std::string value(10'000, '\0');
      for (char& c : value) c = static_cast<char>(random->Uniform(256));
      Put("key" + std::to_string(i), value);
    }
    CommitAndReopen();
    sst_ = LargestSstFile(env_, "/member/store-0");
    TakeReport();
    SetCorruptionHandler([](const Status& status) {
      absl::MutexLock lock(&mutex_);
      report_ = std::string(status.message());
    });
  }
  void TearDown() override { SetCorruptionHandler(nullptr); }

  void Damage() { DamageLargestSstFile(env_, "/member/store-0"); }
  static std::string TakeReport() {
    absl::MutexLock lock(&mutex_);
    return std::exchange(report_, "");
  }
  static void WaitForReport() {
    absl::MutexLock lock(&mutex_);
    mutex_.Await(absl::Condition(+[](std::string* text) { return !text->empty(); }, &report_));
  }
  void ScanIgnoringErrors() {
    for (auto it = store_->backend().NewFullIterator(); it->Valid();) it->Next();
  }

  std::string sst_;
  static inline absl::Mutex mutex_;
  static inline std::string report_;
};

TEST_F(CorruptionHandlerTest, ScanReportsEvenIfItsCallerIgnoresTheStatus) {
  ScanIgnoringErrors();
  EXPECT_EQ(TakeReport(), "");
  Damage();
  ScanIgnoringErrors();
  EXPECT_THAT(TakeReport(), ::testing::HasSubstr(sst_));
}

TEST_F(CorruptionHandlerTest, TheDigestsScanOnlyReturnsTheError) {
  Damage();
  Status status;
  while (status.ok() && !store_->digest_complete()) status = store_->HashUnreadRows();
  EXPECT_CODE(kDataLoss, status);
  EXPECT_EQ(TakeReport(), "");
  ScanIgnoringErrors();
  EXPECT_THAT(TakeReport(), ::testing::HasSubstr(sst_));
}

TEST_F(CorruptionHandlerTest, PointReadReports) {
  Damage();
  for (int i = 0; i < kKeys; ++i) {
    store_->backend().Get(Bucket::kKey, EncodeRowKey({Revision(i + 2), 0})).IgnoreError();
  }
  EXPECT_THAT(TakeReport(), ::testing::HasSubstr(sst_));
}

TEST_F(CorruptionHandlerTest, BackgroundCompactionReportsWithoutAnyCaller) {
  Damage();
  // Enough level 0 files for a compaction. Flushes fail once it has found the damage.
  for (int i = 0; i < 8; ++i) {
    if (store_->Commit({.index = ++index_, .term = Term(1)}).ok()) {
      store_->backend().Flush().IgnoreError();
    }
  }
  WaitForReport();
  EXPECT_THAT(TakeReport(), ::testing::HasSubstr(sst_));
}

TEST_F(CorruptionHandlerTest, UnreadableSectorIsCorruptionButOtherErrorsAreNot) {
  for (const int error : {ENOMEM, EIO}) {
    env_.Inject({.op = FaultEnv::Op::kRead,
                 .path_part = sst_,
                 .status = absl::InternalError("read " + sst_ + ": " + std::strerror(error))});
    ScanIgnoringErrors();
    EXPECT_EQ(TakeReport().find(sst_) != std::string::npos, error == EIO);
  }
}

TEST_F(CorruptionHandlerTest, DamagedBboltFileIsNotReported) {
  ASSERT_OK(env_.WriteFile("/received", std::string(20'000, 'x')));
  EXPECT_CODE(kDataLoss, boltfile::ImportDatabase(
                             {.database = "/received", .store = DirOptions(), .number = 1}));
  EXPECT_EQ(TakeReport(), "");
}

}  // namespace
}  // namespace kvorum::mvcc
