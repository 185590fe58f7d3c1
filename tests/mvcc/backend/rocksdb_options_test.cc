#include "mvcc/backend/rocksdb_options.h"

#include <gtest/gtest.h>
#include <rocksdb/db.h>

#include "base/random.h"
#include "mvcc/backend/closable_env.h"
#include "mvcc/backend/purge_filter.h"
#include "tests/testing/expect_ok.h"
#include "tests/testing/fault_env.h"

namespace kvorum::mvcc {
namespace {

class RocksDbOptionsTest : public ::testing::Test {
 protected:
  RocksDbOptionsTest() {
    EXPECT_OK(files_.CreateDirs("/store"));
    const BackendOptions options{.env = &files_, .directory = "/store", .create = true};
    rocksdb::Options rocksdb_options = MakeRocksDbOptions(options, env_.get());
    rocksdb_options.compaction_filter_factory = std::make_shared<PurgeFilterFactory>();
    rocksdb::DB* db = nullptr;
    EXPECT_TRUE(rocksdb::DB::Open(rocksdb_options, "/store", &db).ok());
    db_.reset(db);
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

TEST_F(RocksDbOptionsTest, WhatIsRewrittenOnDemandIsWrittenLikeAllElse) {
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

}  // namespace
}  // namespace kvorum::mvcc
