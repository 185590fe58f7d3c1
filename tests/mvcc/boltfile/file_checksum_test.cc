#include "mvcc/boltfile/file_checksum.h"

#include <gtest/gtest.h>

#include <string>

#include "mvcc/boltfile/meta.h"
#include "tests/mvcc/boltfile/bolt_image.h"
#include "tests/testing/expect_ok.h"
#include "tests/testing/fault_env.h"

namespace kvorum::mvcc::boltfile {
namespace {

class BoltFileChecksumTest : public ::testing::Test {
 protected:
  void SetUp() override {
    // The file is larger than the chunks in which it is read.
    ASSERT_OK_AND_ASSIGN(plain_, WriteImage(buckets_));
    ASSERT_OK(env_.WriteFile("/db", plain_));
    ASSERT_OK(AddFileChecksum(env_, "/db"));
    ASSERT_OK_AND_ASSIGN(checksummed_, env_.ReadFile("/db"));
  }
  Status Verify(const std::string& image) {
    RETURN_IF_ERROR(env_.WriteFile("/db", image));
    return VerifyFileChecksum(env_, "/db");
  }

  const Buckets buckets_ = {{"key", NumberedRows(12, std::string(100'000, 'v'))}};
  FaultEnv env_;
  std::string plain_;
  std::string checksummed_;
};

TEST_F(BoltFileChecksumTest, KeepsTheSizeAndTheRecords) {
  EXPECT_OK(Verify(checksummed_));
  EXPECT_EQ(checksummed_.size(), plain_.size());
  EXPECT_TRUE(ReadImage(checksummed_).value() == buckets_);
}

TEST_F(BoltFileChecksumTest, DetectsAFlippedBitInAnyDataPage) {
  for (const size_t offset : {size_t{2 * kPageBytes}, plain_.size() / 2, plain_.size() - 1}) {
    std::string damaged = checksummed_;
    damaged[offset] ^= 1;
    EXPECT_TRUE(absl::IsDataLoss(Verify(damaged))) << offset;
  }
}

TEST_F(BoltFileChecksumTest, KeepsPaceWithAScanAndCoversWhatItSkips) {
  checksummed_.back() ^= 1;
  ASSERT_OK(env_.WriteFile("/db", checksummed_));
  int64_t read = 0;
  const auto scan = [&](const PageObserver& observer) {
    const int64_t before = env_.bytes_read();
    const Status status = observer(3, 1);
    read = env_.bytes_read() - before;
    return status;
  };
  EXPECT_CODE(kDataLoss, VerifyFileChecksum(env_, "/db", scan));
  EXPECT_EQ(read, 1 << 20);
}

TEST_F(BoltFileChecksumTest, AcceptsAFileWithoutChecksum) { EXPECT_OK(Verify(plain_)); }

TEST_F(BoltFileChecksumTest, LapsesAfterALaterTransaction) {
  StringFile file(plain_);
  ASSERT_OK_AND_ASSIGN(Meta meta, ReadMeta(file));
  ++meta.txid;
  const std::string encoded = EncodeMeta(meta);
  checksummed_.replace(kPageBytes + kPageHeaderBytes, encoded.size(), encoded);
  checksummed_.back() ^= 1;
  EXPECT_OK(Verify(checksummed_));
}

}  // namespace
}  // namespace kvorum::mvcc::boltfile
