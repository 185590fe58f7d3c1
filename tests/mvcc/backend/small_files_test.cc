#include "mvcc/backend/small_files.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <rocksdb/db.h>
#include <sys/resource.h>

#include <algorithm>
#include <memory>
#include <string>
#include <vector>

#include "base/check.h"
#include "base/random.h"
#include "mvcc/backend/backend.h"
#include "mvcc/backend/directory/verify_sst.h"
#include "mvcc/backend/files/closable_env.h"
#include "mvcc/backend/rocksdb_options.h"
#include "tests/testing/expect_ok.h"
#include "tests/testing/fault_env.h"
#include "tests/testing/temp_dir.h"

namespace kvorum::mvcc {
namespace {

class PickSmallFilesTest : public ::testing::Test {
 protected:
  // Adds `count` files after all others in key order.
  void Add(size_t count, uint64_t size, int level = 1) {
    for (size_t i = 0; i < count; ++i) {
      rocksdb::LiveFileMetaData& file = files_.emplace_back();
      file.level = level;
      file.size = size;
      file.smallestkey = BigEndian64(next_key_++);
    }
  }
  // Returns the positions of the picked files.
  std::vector<int64_t> Pick(uint64_t max_bytes = UINT64_MAX) const {
    std::vector<int64_t> picked;
    for (const auto* file : PickSmallFiles(files_, max_bytes)) {
      picked.push_back(file - files_.data());
    }
    return picked;
  }

  std::vector<rocksdb::LiveFileMetaData> files_;
  uint64_t next_key_ = 0;
};

TEST_F(PickSmallFilesTest, WaitsForFourFilesOfOneLevel) {
  Add(4, 1000, /*level=*/0);
  Add(3, 1000, /*level=*/1);
  Add(3, 1000, /*level=*/2);
  EXPECT_THAT(Pick(), ::testing::IsEmpty());
  Add(1, 1000, /*level=*/1);
  EXPECT_THAT(Pick(), ::testing::ElementsAre(4, 5, 6, 10));
}

TEST_F(PickSmallFilesTest, DoesNotSpanALargeFileOfAnyLevel) {
  Add(3, 1000);
  Add(1, kSmallFileBytes, /*level=*/2);
  Add(3, 1000);
  EXPECT_THAT(Pick(), ::testing::IsEmpty());
}

TEST_F(PickSmallFilesTest, SkipsAFileThatIsBeingCompacted) {
  Add(7, 1000);
  files_[2].being_compacted = true;
  EXPECT_THAT(Pick(), ::testing::ElementsAre(3, 4, 5, 6));
}

TEST_F(PickSmallFilesTest, LeavesAMuchLargerNeighborAlone) {
  Add(1, 1 << 20);
  Add(4, 1000);
  EXPECT_THAT(Pick(), ::testing::ElementsAre(1, 2, 3, 4));
}

TEST_F(PickSmallFilesTest, LimitsTheFilesAndBytesOfAMerge) {
  Add(2 * kMergeFilesMax, 1000);
  EXPECT_EQ(Pick().size(), kMergeFilesMax);
  EXPECT_EQ(Pick(10'500).size(), 10u);
  EXPECT_THAT(Pick(3999), ::testing::IsEmpty());
  for (rocksdb::LiveFileMetaData& file : files_) file.size = 1 << 20;
  EXPECT_EQ(Pick().size(), kMergeBytesMax >> 20);
}

TEST_F(PickSmallFilesTest, BoundsBothFileCountAndWriteAmplification) {
  const std::unique_ptr<Random> random = NewSeededRandom(1);
  uint64_t added = 0;
  uint64_t rewritten = 0;
  for (int i = 0; i < 10'000; ++i) {
    Add(1, uint64_t{1000} << random->Uniform(6));
    added += files_.back().size;
    for (std::vector<int64_t> picked = Pick(); !picked.empty(); picked = Pick()) {
      const auto first = files_.begin() + picked.front();
      const auto end = files_.begin() + picked.back() + 1;
      for (auto file = first + 1; file != end; ++file) first->size += file->size;
      rewritten += first->size;
      files_.erase(first + 1, end);
    }
    ASSERT_LE(files_.size(), 24 + added / (1 << 20)) << i;
  }
  EXPECT_LT(rewritten, 10 * added);
}

// A backend with hundreds of small SST files, as an earlier release left it.
class FragmentedBackendTest : public ::testing::Test {
 protected:
  static constexpr int kFiles = 200;

  FragmentedBackendTest() { CHECK(getrlimit(RLIMIT_NOFILE, &limit_before_) == 0); }
  ~FragmentedBackendTest() override { setrlimit(RLIMIT_NOFILE, &limit_before_); }

  void Create(Env& env, const std::string& directory) {
    options_ = {.env = &env, .directory = directory, .create = true};
    const std::unique_ptr<ClosableEnv> rocksdb_env = ClosableEnv::New(env);
    std::unique_ptr<rocksdb::DB> db;
    CHECK(OpenDb(MakeRocksDbOptions(options_, rocksdb_env.get()), directory, DbAccess::kReadWrite,
                 &db)
              .ok());
    options_.create = false;
    rocksdb::WriteOptions write;
    write.disableWAL = true;
    // RocksDB cuts files between blocks. Each value fills a block, and a file gets two of them.
    for (uint64_t i = 0; i < 2 * kFiles; ++i) {
      CHECK(db->Put(write, BackendKey(Bucket::kKey, BigEndian64(i)), value_).ok());
    }
    CHECK(db->Flush(rocksdb::FlushOptions()).ok());
    std::vector<rocksdb::LiveFileMetaData> flushed;
    db->GetLiveFilesMetaData(&flushed);
    rocksdb::CompactionOptions split = MakeCompactionOptions();
    split.output_file_size_limit = 1;
    CHECK(db->CompactFiles(split, {flushed.at(0).name}, 1).ok());
    CHECK(SstFiles().size() >= size_t{kFiles});
  }
  void LimitOpenFiles() const {
    const rlimit low = {.rlim_cur = kFiles / 2, .rlim_max = limit_before_.rlim_max};
    CHECK(setrlimit(RLIMIT_NOFILE, &low) == 0);
  }
  std::vector<std::string> SstFiles() const {
    std::vector<std::string> names = *options_.env->List(options_.directory);
    std::erase_if(names, [](const std::string& name) { return !name.ends_with(".sst"); });
    return names;
  }
  void ExpectAllRows(Backend& backend) const {
    int rows = 0;
    const std::unique_ptr<Iterator> row = backend.NewIterator(Bucket::kKey);
    for (; row->Valid(); row->Next()) rows += row->value() == value_ ? 1 : 0;
    EXPECT_OK(row->status());
    EXPECT_EQ(rows, 2 * kFiles);
  }

  const std::string value_ = std::string(17 << 10, 'v');
  rlimit limit_before_ = {};
  BackendOptions options_;
};

TEST_F(FragmentedBackendTest, OpensAndHealsWithMoreFilesThanTheOpenFileLimit) {
  const TempDir dir;
  Create(PosixEnv(), dir.path());
  const std::vector<std::string> before = SstFiles();
  LimitOpenFiles();
  for (const bool read_only : {true, false}) {
    options_.read_only = read_only;
    ASSERT_OK_AND_ASSIGN(const std::unique_ptr<Backend> backend, OpenBackend(options_));
    ExpectAllRows(*backend);
    EXPECT_EQ(SstFiles().size(), read_only ? before.size() : 1);
  }
}

TEST_F(FragmentedBackendTest, ListsMoreLiveFilesThanTheOpenFileLimit) {
  const TempDir dir;
  Create(PosixEnv(), dir.path());
  LimitOpenFiles();
  ASSERT_OK_AND_ASSIGN(const auto live, ListLiveSstFiles(PosixEnv(), dir.path()));
  EXPECT_GE(live.size(), size_t{kFiles});
}

TEST_F(FragmentedBackendTest, DamagedMetadataIsDetectedAtTheOpenFileLimit) {
  FaultEnv env;
  Create(env, "/store");
  const std::string path = JoinPath("/store", SstFiles()[kFiles / 2]);
  ASSERT_OK(env.WriteFile(path, std::string(env.Stat(path)->size, 'x')));
  LimitOpenFiles();
  options_.read_only = true;
  const Status opened = OpenBackend(options_).status();
  EXPECT_CODE(kDataLoss, opened);
  EXPECT_THAT(std::string(opened.message()), ::testing::HasSubstr(path));
}

TEST_F(FragmentedBackendTest, MergeWaitsForDiskSpaceWithoutAnError) {
  FaultEnv env;
  Create(env, "/store");
  LimitOpenFiles();
  env.SetFreeBytes(1000);
  ASSERT_OK_AND_ASSIGN(const std::unique_ptr<Backend> backend, OpenBackend(options_));
  EXPECT_EQ(backend->PurgeOneFile(0).value(), PurgeResult::kNothing);
  EXPECT_GE(SstFiles().size(), size_t{kFiles});
  env.SetFreeBytes(1 << 30);
  EXPECT_EQ(backend->PurgeOneFile(0).value(), PurgeResult::kRewrote);
  EXPECT_EQ(SstFiles().size(), 1u);
  ExpectAllRows(*backend);
}

TEST_F(FragmentedBackendTest, NoFailedSyncDuringTheMergeLosesARow) {
  for (const Status& error : {absl::InternalError("EIO"), absl::ResourceExhaustedError("ENOSPC")}) {
    for (const bool power_loss : {false, true}) {
      for (int64_t nth = 1; nth <= 4; ++nth) {
        SCOPED_TRACE(::testing::Message() << error << ", " << power_loss << ", sync " << nth);
        FaultEnv env;
        Create(env, "/store");
        env.SyncEverything();
        LimitOpenFiles();
        env.Inject(
            {.op = FaultEnv::Op::kSync, .nth = nth, .path_part = "MANIFEST", .status = error});
        OpenBackend(options_).IgnoreError();
        env.ClearFaults();
        if (power_loss) env.Crash();
        ASSERT_OK_AND_ASSIGN(const std::unique_ptr<Backend> backend, OpenBackend(options_));
        ExpectAllRows(*backend);
        EXPECT_LE(SstFiles().size(), 2u);  // A flush switches the MANIFEST after ENOSPC.
      }
    }
  }
}

}  // namespace
}  // namespace kvorum::mvcc
