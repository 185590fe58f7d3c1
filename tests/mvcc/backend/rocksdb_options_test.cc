#include "mvcc/backend/rocksdb_options.h"

#include <gtest/gtest.h>
#include <rocksdb/db.h>

#include "base/random.h"
#include "mvcc/backend/files/closable_env.h"
#include "mvcc/backend/history/purge_filter.h"
#include "mvcc/backend/small_files.h"
#include "tests/testing/expect_ok.h"
#include "tests/testing/fault_env.h"
#include "tests/testing/no_more_threads.h"

namespace kvorum::mvcc {
namespace {

class RocksDbOptionsTest : public ::testing::Test {
 protected:
  RocksDbOptionsTest() {
    EXPECT_OK(files_.CreateDirs("/store"));
    const BackendOptions options{.env = &files_, .directory = "/store", .create = true};
    rocksdb::Options rocksdb_options = MakeRocksDbOptions(options, env_.get());
    rocksdb_options.compaction_filter_factory = std::make_shared<PurgeFilterFactory>();
    EXPECT_TRUE(OpenDb(rocksdb_options, "/store", DbAccess::kReadWrite, &db_).ok());
  }

  FaultEnv files_;
  const std::unique_ptr<ClosableEnv> env_ = ClosableEnv::New(files_);
  std::unique_ptr<rocksdb::DB> db_;
};

// RocksDB fills in defaults when it opens a database, some of them because of the compaction
// filter.
TEST_F(RocksDbOptionsTest, NoFileIsRewrittenForItsAge) {
  EXPECT_EQ(db_->GetOptions().periodic_compaction_seconds, 0u);
  EXPECT_EQ(db_->GetOptions().ttl, 0u);
}

// A running member opens a second database when it receives a snapshot.
TEST_F(RocksDbOptionsTest, OpeningAnotherDatabaseStartsNoThread) {
  ASSERT_OK(files_.CreateDirs("/next"));
  const NoMoreThreads full;
  for (const bool create : {true, false}) {
    const BackendOptions options{.env = &files_, .directory = "/next", .create = create};
    std::unique_ptr<rocksdb::DB> db;
    ASSERT_TRUE(
        OpenDb(MakeRocksDbOptions(options, env_.get()), "/next", DbAccess::kReadWrite, &db).ok());
    ASSERT_TRUE(db->Put(rocksdb::WriteOptions(), "key", "value").ok());
    ASSERT_TRUE(db->Flush(rocksdb::FlushOptions()).ok());
  }
}

// Newer RocksDB versions default to a format that 7.8 rejects, and to compacting into the last
// level.
TEST_F(RocksDbOptionsTest, FormatAndLevelsDoNotDependOnRocksDbVersion) {
  for (const char* value : {"old", "new"}) {
    ASSERT_TRUE(db_->Put(rocksdb::WriteOptions(), "key", value).ok());
    ASSERT_TRUE(db_->Flush(rocksdb::FlushOptions()).ok());
  }
  ASSERT_TRUE(db_->CompactRange(rocksdb::CompactRangeOptions(), nullptr, nullptr).ok());
  std::vector<rocksdb::LiveFileMetaData> files;
  db_->GetLiveFilesMetaData(&files);
  ASSERT_EQ(files.size(), 1u);
  EXPECT_EQ(files[0].level, 1);

  // An SST file ends with its little-endian format version and an 8-byte magic number.
  ASSERT_OK_AND_ASSIGN(const std::string table,
                       files_.ReadFile("/store/" + files[0].relative_filename));
  EXPECT_EQ(table.substr(table.size() - 12, 4), std::string("\5\0\0\0", 4));
}

TEST_F(RocksDbOptionsTest, ManualCompactionWritesFilesLikeAnyOther) {
  constexpr int kRows = 40'000;
  const std::unique_ptr<Random> random = NewSeededRandom(1);
  rocksdb::WriteOptions options;
  options.disableWAL = true;
  std::string value(1000, '\0');
  for (int i = 0; i < kRows; ++i) {
    for (char& c : value) c = static_cast<char>(random->Uniform(256));
    ASSERT_TRUE(db_->Put(options, std::to_string(kRows + i), value).ok());
  }
  ASSERT_TRUE(db_->Flush(rocksdb::FlushOptions()).ok());
  std::vector<rocksdb::LiveFileMetaData> before;
  db_->GetLiveFilesMetaData(&before);
  std::vector<std::string> names;
  for (const auto& file : before) names.push_back(file.name);
  ASSERT_TRUE(db_->CompactFiles(MakeCompactionOptions(), names, 1).ok());

  std::vector<rocksdb::LiveFileMetaData> after;
  db_->GetLiveFilesMetaData(&after);
  EXPECT_GE(after.size(), 3u);
  for (const auto& file : after) EXPECT_LT(file.size, db_->GetOptions().target_file_size_base * 2);
  rocksdb::TablePropertiesCollection tables;
  ASSERT_TRUE(db_->GetPropertiesOfAllTables(&tables).ok());
  for (const auto& [path, table] : tables) EXPECT_EQ(table->compression_name, "LZ4") << path;
}

TEST_F(RocksDbOptionsTest, CompactionEndsAFileAfterTheLastRevisionUnlessItIsSmall) {
  const std::unique_ptr<Random> random = NewSeededRandom(1);
  rocksdb::WriteOptions options;
  options.disableWAL = true;
  int revision = 0;
  const auto compact_with = [&](uint64_t bytes) {
    std::string value(bytes, '\0');
    for (char& c : value) c = static_cast<char>(random->Uniform(256));
    EXPECT_TRUE(
        db_->Put(options, BackendKey(Bucket::kKey, std::to_string(++revision)), value).ok());
    EXPECT_TRUE(db_->Put(options, BackendKey(Bucket::kKey, std::to_string(++revision)), "v").ok());
    EXPECT_TRUE(db_->Put(options, BackendKey(Bucket::kMeta, kConsistentIndexKey), "i").ok());
    EXPECT_TRUE(db_->CompactRange(rocksdb::CompactRangeOptions(), nullptr, nullptr).ok());
    std::vector<rocksdb::LiveFileMetaData> files;
    db_->GetLiveFilesMetaData(&files);
    return files;
  };
  EXPECT_EQ(compact_with(kSmallFileBytes / 2).size(), 1u);
  const std::vector<rocksdb::LiveFileMetaData> files = compact_with(kSmallFileBytes);
  ASSERT_EQ(files.size(), 2u);
  EXPECT_EQ(files[0].largestkey, BackendKey(Bucket::kKey, "4"));
}

}  // namespace
}  // namespace kvorum::mvcc
