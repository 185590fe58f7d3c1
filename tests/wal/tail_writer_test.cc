#include "wal/tail_writer.h"

#include "base/files/unsynced_env.h"
#include "base/random.h"
#include "tests/testing/temp_dir.h"
#include "tests/wal/wal_fixture.h"

namespace kvorum::wal {
namespace {

// The in-memory disk always uses direct I/O, the real disk does on ext4 and XFS, and the unsynced
// disk never does.
enum class Disk { kInMemory, kOfMachine, kUnsynced };

class TailWriterTest : public ::testing::TestWithParam<Disk> {
 protected:
  static constexpr uint64_t kFileBytes = 8 << 20;

  TailWriterTest() {
    CHECK_OK(env().CreateDirs(directory_.path()));
    CHECK_OK(env().WriteFile(path_, std::string(kFileBytes, '\0')));
    Reopen();
  }
  Env& env() {
    if (GetParam() == Disk::kInMemory) return in_memory_;
    return GetParam() == Disk::kOfMachine ? PosixEnv() : UnsyncedEnv();
  }
  void Reopen() {
    file_ = env().Open(path_, OpenMode::kReadWrite).value();
    writer_.emplace(&SystemClock(), [this](Duration, uint64_t bytes) { told_ += bytes; });
    CHECK_OK(writer_->Begin(file_.get(), added_.size()));
  }
  void Add(size_t size) {
    std::string bytes(size, '\0');
    for (char& c : bytes) c = static_cast<char>(1 + random_->Uniform(255));
    const std::string_view whole = bytes;
    const std::string_view chunks[] = {whole.substr(0, size / 3), {}, whole.substr(size / 3)};
    CHECK_OK(writer_->Add(chunks));
    added_ += bytes;
  }
  // Writes, and verifies the file through the page cache, which holds the previously read contents.
  void WriteAndInspect() {
    ASSERT_OK(writer_->Write());
    EXPECT_EQ(writer_->end(), added_.size());
    EXPECT_EQ(told_, added_.size());
    std::string expected = added_;
    expected.resize(kFileBytes);
    EXPECT_TRUE(env().ReadFile(path_).value() == expected) << "at " << added_.size();
  }

  TempDir directory_;
  const std::string path_ = directory_ / "segment";
  FaultEnv in_memory_;
  const std::unique_ptr<Random> random_ = NewSeededRandom(1);
  std::unique_ptr<File> file_;
  std::optional<TailWriter> writer_;
  std::string added_;
  uint64_t told_ = 0;
};

TEST_P(TailWriterTest, FileContainsTheDataFollowedByZeros) {
  constexpr size_t kBlock = File::kBlockBytes;
  constexpr size_t kBuffer = TailWriter::kBufferBytes;
  const size_t sizes[] = {1, kBlock - 2, 1, kBuffer, 0, 3 * kBlock + 7, 5, 2 * kBuffer + 1, 9};
  for (const size_t size : sizes) {
    Add(size);
    WriteAndInspect();
  }
}

TEST_P(TailWriterTest, NewWriterResumesWithinABlock) {
  for (const size_t size : {100, 5000, 3092, 1}) {
    Add(size);
    WriteAndInspect();
    Reopen();
  }
}

TEST_P(TailWriterTest, ZerosLeaveTheLastBlockOfRecordsAlone) {
  Add(5000);
  ASSERT_OK(writer_->Write());
  ASSERT_OK(writer_->WriteZeros(5000, 6000));
  ASSERT_OK(writer_->WriteZeros(5000, kFileBytes + 100));
  WriteAndInspect();
}

INSTANTIATE_TEST_SUITE_P(Disks, TailWriterTest,
                         ::testing::Values(Disk::kInMemory, Disk::kOfMachine, Disk::kUnsynced));

}  // namespace
}  // namespace kvorum::wal
