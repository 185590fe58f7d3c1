#include "mvcc/boltfile/import.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <rocksdb/db.h>
#include <rocksdb/sst_partitioner.h>

#include <algorithm>
#include <vector>

#include "base/random.h"
#include "mvcc/backend/files/closable_env.h"
#include "mvcc/backend/rocksdb_options.h"
#include "mvcc/store/compaction.h"
#include "tests/mvcc/boltfile/database_fixture.h"

namespace kvorum::mvcc::boltfile {
namespace {

class ImportDatabaseTest : public DatabaseTest {
 protected:
  Status ErrorOf(const Buckets& buckets) {
    const Status status = Import(*WriteImage(buckets)).status();
    EXPECT_FALSE(env_.Exists("/member/store-1"));
    return status;
  }
  // A row of the `key` bucket.
  static std::pair<std::string, std::string> KeyRow(int64_t main, std::string_view key,
                                                    bool tombstone = false, int64_t sub = 0) {
    KeyValueView kv{.key = key};
    if (!tombstone) {
      kv.create_revision = kv.mod_revision = Revision(main);
      kv.version = 1;
      kv.value = "value";
    }
    return {EncodeRowKey({Revision(main), sub}, tombstone), kv.Encode()};
  }
};

TEST_F(ImportDatabaseTest, AStoreSurvivesTheTransfer) {
  for (int i = 0; i < 3000; ++i) Put("k" + std::to_string(i % 700), std::string(i, 'v'));
  Delete("k5", "k6");
  store_->backend().batch().Put(Bucket::kMembers, "3e", R"({"id":62})");
  store_->backend().batch().Put(Bucket::kAuth, kAuthRevisionKey, BigEndian(4));
  ASSERT_OK(store_->Commit({.index = Index(7), .term = Term(2), .conf_state = "{}"}));
  const Buckets rows = RowsOfStore();
  const std::string listed = ListAll();
  const uint32_t hash = store_->Hash()->hash;
  const uint32_t history = store_->HashKv(Revision(0))->hash;
  const int64_t in_use = store_->size_in_use_bytes();
  const Revision current = store_->current_revision();

  Adopt(*Export());
  EXPECT_TRUE(RowsOfStore() == rows);
  EXPECT_EQ(ListAll(), listed);
  EXPECT_EQ(store_->Hash()->hash, hash);
  EXPECT_EQ(store_->HashKv(Revision(0))->hash, history);
  EXPECT_EQ(store_->size_in_use_bytes(), in_use);
  EXPECT_EQ(store_->current_revision(), current);
  EXPECT_EQ(store_->opened_at().index, Index(7));
  EXPECT_EQ(store_->opened_at().term, Term(2));
  EXPECT_EQ(store_->opened_at().conf_state, "{}");

  // The imported store is durable and accepts writes.
  env_.Crash();
  Reopen();
  EXPECT_EQ(Put("new", "row"), current + 1);
  Commit();
  EXPECT_EQ(store_->size_in_use_bytes(), in_use + 17 + 18 + kRowOverheadBytes);
}

TEST_F(ImportDatabaseTest, ACompactionLeavesNoFileThatOverlapsTheLaterRevisions) {
  const auto partitioner =
      MakeRocksDbOptions({}, nullptr).sst_partitioner_factory->CreatePartitioner({});
  const auto ends_small_file_before = [&](Bucket next) {
    return partitioner->ShouldPartition(
               {BackendKey(Bucket::kKey, "a"), BackendKey(next, "b"), 1}) == rocksdb::kRequired;
  };
  EXPECT_TRUE(ends_small_file_before(Bucket::kLocal));
  EXPECT_FALSE(ends_small_file_before(Bucket::kMeta));
}

// RocksDB can move such files to the next level without rewriting them.
TEST_F(ImportDatabaseTest, MostFlushedFilesHoldOnlyRevisions) {
  for (int i = 0; i < 100; ++i) Put(std::to_string(i), std::string(100 << 10, 'v'));
  Commit();
  ASSERT_OK_AND_ASSIGN(const std::string image, Export());
  ASSERT_OK(env_.WriteFile(kDatabase, image));
  StoreDirOptions options = DirOptions();
  options.backend.background_compactions = false;
  ASSERT_OK(ImportDatabase({.database = kDatabase, .store = options, .number = 1}).status());

  const std::unique_ptr<ClosableEnv> env = ClosableEnv::New(env_);
  std::unique_ptr<rocksdb::DB> db;
  ASSERT_TRUE(OpenDb(MakeRocksDbOptions({}, env.get()), StoreDirPath(kMemberDir, 1),
                     DbAccess::kReadOnly, &db)
                  .ok());
  std::vector<rocksdb::LiveFileMetaData> files;
  db->GetLiveFilesMetaData(&files);
  // The number varies, because a late flush merges the waiting memtables into one file.
  ASSERT_GT(files.size(), 3u);
  const auto has_later_buckets = [](const rocksdb::LiveFileMetaData& file) {
    return file.largestkey[0] != static_cast<char>(Bucket::kKey);
  };
  // These are the empty store's file, and the first and the last file of the import.
  EXPECT_LE(std::ranges::count_if(files, has_later_buckets), 3);
}

TEST_F(ImportDatabaseTest, ReportsThePosition) {
  Buckets buckets = SmallDatabase();
  buckets["meta"]["confState"] = R"({"voters":[1]})";
  buckets["meta"]["storageVersion"] = "3.7.0";
  ASSERT_OK_AND_ASSIGN(const ImportedStore imported, Import(*WriteImage(buckets)));
  EXPECT_EQ(imported.position.index, Index(9));
  EXPECT_EQ(imported.position.term, Term(3));
  EXPECT_EQ(imported.position.conf_state, R"({"voters":[1]})");
  EXPECT_EQ(imported.storage_version, "3.7.0");
  EXPECT_EQ(*imported.backend->FlushedIndex(), Index(9));
}

TEST_F(ImportDatabaseTest, RequestedPositionOverridesTheFile) {
  Buckets buckets = SmallDatabase();
  buckets["meta"]["confState"] = "the file's";
  for (const bool told : {true, false}) {
    if (!told) buckets["meta"].clear();
    ASSERT_OK(env_.WriteFile(kDatabase, *WriteImage(buckets)));
    ASSERT_OK_AND_ASSIGN(
        const ImportedStore imported,
        ImportDatabase(
            {.database = kDatabase,
             .store = DirOptions(),
             .number = 1,
             .position = CommitPosition{.index = Index(2), .term = Term(1), .conf_state = "{}"}}));
    EXPECT_EQ(imported.position.index, Index(2));
    EXPECT_EQ(*imported.backend->FlushedIndex(), Index(2));
    EXPECT_EQ(*imported.backend->Get(Bucket::kMeta, kConsistentIndexKey), BigEndian(2));
    EXPECT_EQ(*imported.backend->Get(Bucket::kMeta, kTermKey), BigEndian(1));
    EXPECT_EQ(*imported.backend->Get(Bucket::kMeta, kConfStateKey), "{}");
  }
}

TEST_F(ImportDatabaseTest, ImportsExactlyTheRecordsOfTheFile) {
  ASSERT_OK_AND_ASSIGN(const ImportedStore imported, Import(*WriteImage(SmallDatabase())));
  EXPECT_EQ(*imported.backend->Get(Bucket::kAuth, kAuthRevisionKey), std::nullopt);
}

TEST_F(ImportDatabaseTest, KeepsUnknownMetaRecordsAndDropsUnknownBuckets) {
  Buckets buckets = SmallDatabase();
  buckets["meta"]["later"] = "row";
  buckets["zoo"]["animal"] = "lion";
  Adopt(*WriteImage(buckets));
  Buckets found = RowsOfStore();
  EXPECT_EQ(found["meta"]["later"], "row");
  EXPECT_EQ(found.size(), 10u);
}

TEST_F(ImportDatabaseTest, RejectsAFileWithoutRequiredData) {
  const auto error = [this](auto change) {
    Buckets buckets = SmallDatabase();
    change(&buckets);
    return ErrorOf(buckets);
  };
  const auto refused = [](const std::string& text) {
    return absl::FailedPreconditionError("/database: " + text);
  };
  EXPECT_EQ(error([](Buckets* b) { b->erase("meta"); }), refused("database has no bucket meta"));
  EXPECT_EQ(error([](Buckets* b) { b->erase("key"); }), refused("database has no bucket key"));
  EXPECT_EQ(error([](Buckets* b) { (*b)["meta"].erase("consistent_index"); }),
            refused("database has no consistent index, so no Raft entry was ever applied to it"));
  EXPECT_EQ(error([](Buckets* b) { (*b)["meta"].erase("term"); }),
            refused("database has no Raft term, so it was written by an etcd older than 3.5"));
  EXPECT_CODE(kNotFound, ImportDatabase({.database = "/none", .store = DirOptions()}));
}

TEST_F(ImportDatabaseTest, RejectsCorruptRecords) {
  const auto error = [this](const std::string& bucket, const std::string& key, std::string value) {
    Buckets buckets = SmallDatabase();
    buckets[bucket][key] = std::move(value);
    return ErrorOf(buckets);
  };
  for (const char* key :
       {"term", "consistent_index", "scheduledCompactRev", "finishedCompactRev"}) {
    EXPECT_EQ(error("meta", key, "short"),
              absl::DataLossError("/database: bucket meta: damaged record " + std::string(key)));
  }
  const std::string value = KeyRow(5, "a").second;
  const Status damaged =
      absl::DataLossError("/database: bucket key: damaged record after revision 0.0");
  EXPECT_EQ(error("key", "short", value), damaged);
  EXPECT_EQ(error("key", KeyRow(5, "a").first, "no KeyValue"), damaged);
  EXPECT_EQ(error("key", KeyRow(0, "a").first, value), damaged);
  EXPECT_EQ(error("key", KeyRow(-1, "a").first, value), damaged);
  EXPECT_EQ(error("key", EncodeRowKey({Revision(5), int64_t{1} << 31}), value), damaged);
  EXPECT_EQ(error("key", KeyRow(4, "a").first, value), damaged);  // Created after its revision.
  KeyValueView kv{.key = "a", .create_revision = Revision(5), .version = -1};
  EXPECT_EQ(error("key", KeyRow(5, "a").first, kv.Encode()), damaged);
}

// The index accepts each revision only once.
TEST_F(ImportDatabaseTest, APutAndADeletionOfOneRevisionAreRefused) {
  Buckets buckets = SmallDatabase();
  buckets["key"] = {KeyRow(5, "a"), KeyRow(5, "a", true)};
  EXPECT_EQ(ErrorOf(buckets),
            absl::DataLossError("/database: bucket key: damaged record after revision 5.0"));
}

TEST_F(ImportDatabaseTest, ADamagedFileLeavesNothingBehind) {
  Buckets buckets = SmallDatabase();
  for (int i = 2; i < 3000; ++i) buckets["key"].insert(KeyRow(i, "key" + std::to_string(i)));
  std::string image = *WriteImage(buckets);
  image[image.size() / 2 / kPageBytes * kPageBytes] ^= 1;  // Corrupts a page ID.
  EXPECT_CODE(kDataLoss, Import(image));
  EXPECT_FALSE(env_.Exists("/member/store-1"));
  EXPECT_CODE(kDataLoss, Import(image.substr(0, image.size() - 1)));
}

TEST_F(ImportDatabaseTest, FullDiskIsReportedAndLeavesNoFiles) {
  Buckets buckets = SmallDatabase();
  for (int i = 2; i < 3000; ++i) buckets["key"].insert(KeyRow(i, "key" + std::to_string(i)));
  ASSERT_OK(env_.WriteFile(kDatabase, *WriteImage(buckets)));
  env_.Inject({.op = FaultEnv::Op::kWrite,
               .and_all_after = true,
               .path_part = ".sst",
               .status = absl::ResourceExhaustedError("disk full")});
  EXPECT_CODE(kResourceExhausted,
              ImportDatabase({.database = kDatabase, .store = DirOptions(), .number = 1}));
  EXPECT_FALSE(env_.Exists("/member/store-1"));
}

TEST_F(ImportDatabaseTest, TheCurrentStoreIsUntouchedUntilThePublication) {
  Put("a", "old");
  CommitAndReopen();
  ASSERT_OK_AND_ASSIGN(ImportedStore imported, Import(*WriteImage(SmallDatabase())));
  imported.backend.reset();
  env_.Crash();
  Reopen();
  EXPECT_EQ(ListAll(), "a=old");
  ASSERT_OK(RemoveStaleStoreDirs(env_, kMemberDir));
  EXPECT_FALSE(env_.Exists("/member/store-1"));
}

TEST_F(ImportDatabaseTest, DeletesTheOldStoreFirstWithoutSpaceForBoth) {
  Put("a", "old");
  CommitAndReopen();
  store_.reset();
  ASSERT_OK(DisownStoreDir(env_, kMemberDir));
  env_.Crash();
  EXPECT_CODE(kNotFound, CurrentStoreDir(env_, kMemberDir));
  ASSERT_OK(RemoveStaleStoreDirs(env_, kMemberDir));
  EXPECT_FALSE(env_.Exists("/member/store-0"));
  Buckets buckets = SmallDatabase();
  buckets["key"].insert(KeyRow(5, "a"));
  Adopt(*WriteImage(buckets));
  EXPECT_EQ(ListAll(), "a=value");
}

TEST_F(ImportDatabaseTest, FullDiskReportsTheRequiredSpaceAndARetryStartsOver) {
  const std::unique_ptr<Random> random = NewSeededRandom(1);
  for (int i = 0; i < 300; ++i) {
    std::string value(10000, '\0');  // Filled with incompressible bytes.
    for (char& c : value) c = static_cast<char>(random->Uniform(256));
    Put("k" + std::to_string(i), value);
  }
  ASSERT_OK(store_->Commit({.index = Index(7), .term = Term(2)}));
  ASSERT_OK(env_.WriteFile(kDatabase, *Export()));
  const ImportOptions options{.database = kDatabase, .store = DirOptions(), .number = 1};
  env_.SetDiskBytes(env_.UsedBytes() + 1'000'000);
  for (int i = 0; i < 2; ++i) {
    const Status full = ImportDatabase(options).status();
    EXPECT_CODE(kResourceExhausted, full);
    EXPECT_THAT(std::string(full.message()),
                ::testing::HasSubstr(
                    "not enough disk space to build the RocksDB backend from /database, which is "
                    "kept: the backend needs up to 3."));
    EXPECT_FALSE(env_.Exists("/member/store-1"));
    EXPECT_EQ(*env_.FreeBytes("/"), 1'000'000u);
  }
  env_.SetDiskBytes(env_.UsedBytes() + 4'000'000);
  EXPECT_OK(ImportDatabase(options));
}

TEST_F(ImportDatabaseTest, CheckReturnsTheSameResultAsImport) {
  const auto check = [this](const Buckets& buckets) {
    EXPECT_OK(env_.WriteFile(kDatabase, *WriteImage(buckets)));
    return CheckDatabase(env_, kDatabase);
  };
  Buckets buckets = SmallDatabase();
  buckets["key"].insert(KeyRow(5, "a"));
  ASSERT_OK_AND_ASSIGN(const CommitPosition position, check(buckets));
  EXPECT_EQ(position.index, Index(9));
  EXPECT_EQ(position.term, Term(3));

  buckets["key"].insert({KeyRow(6, "b").first, "no KeyValue"});
  EXPECT_EQ(check(buckets).status(), ErrorOf(buckets));
  EXPECT_CODE(kDataLoss, ErrorOf(buckets));
  buckets = SmallDatabase();
  buckets["meta"].erase("consistent_index");
  EXPECT_EQ(check(buckets).status(), ErrorOf(buckets));
}

// A compaction that was running when the file was copied is resumed.
TEST_F(ImportDatabaseTest, ResumesAScheduledCompaction) {
  Buckets buckets = SmallDatabase();
  for (int i = 2; i < 50; ++i) buckets["key"].insert(KeyRow(i, "key" + std::to_string(i % 5)));
  buckets["meta"]["scheduledCompactRev"] = EncodeRowKey({Revision(40)});
  Adopt(*WriteImage(buckets));
  EXPECT_EQ(store_->compacted_revision(), Revision(40));
  EXPECT_EQ(ListAll(39), "compacted");
  Compactor compactor(*store_, SystemClock());
  EXPECT_TRUE(compactor.Unfinished());
}

// `etcdutl snapshot restore --bump-revision --mark-compacted` produces such a file.
TEST_F(ImportDatabaseTest, HonorsABumpedRevision) {
  Buckets buckets = SmallDatabase();
  buckets["key"] = {KeyRow(5, "a"), {EncodeRowKey({Revision(1005)}), ""}};
  buckets["meta"]["scheduledCompactRev"] = EncodeRowKey({Revision(1005)});
  Adopt(*WriteImage(buckets));
  EXPECT_EQ(store_->current_revision(), Revision(1005));
  EXPECT_EQ(store_->compacted_revision(), Revision(1005));
  EXPECT_EQ(Text(Range("a")), "a=value");
  CommitAndReopen();
  EXPECT_EQ(Put("a", "next"), Revision(1006));
}

// The file claims to be compacted but still has dead rows, which are in no dead set.
TEST_F(ImportDatabaseTest, LeavesObsoleteRecordsToTheCompaction) {
  Buckets buckets = SmallDatabase();
  buckets["key"] = {KeyRow(5, "a"), KeyRow(6, "a"), KeyRow(7, "b"), KeyRow(8, "b", true),
                    KeyRow(12, "c")};
  buckets["meta"]["scheduledCompactRev"] = EncodeRowKey({Revision(10)});
  buckets["meta"]["finishedCompactRev"] = EncodeRowKey({Revision(10)});
  Adopt(*WriteImage(buckets));
  EXPECT_EQ(ListAll(), "a=value c=value");
  CommitAndReopen();
  EXPECT_EQ(ListAll(), "a=value c=value");
}

}  // namespace
}  // namespace kvorum::mvcc::boltfile
