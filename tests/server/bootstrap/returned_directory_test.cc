#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "mvcc/key_value_view.h"
#include "server/takeover/etcd_database_writer.h"
#include "server/takeover/etcd_files.h"
#include "tests/mvcc/boltfile/bolt_image.h"
#include "tests/server/member_harness.h"

namespace kvorum::server {
namespace {

// Tests changes to the directory between a stop with --snap-db-on-stop and the next start.
class ReturnedDirectoryTest : public ::testing::Test {
 protected:
  using Buckets = mvcc::boltfile::Buckets;
  static constexpr char kFile[] = "/data/member/snap/db";
  static constexpr char kNumber[] = "/data/member/SNAP-DB";
  static constexpr char kReplaced[] = "/data/member/replaced-store";
  static constexpr char kOriginal[] = "/data/member/etcd-original/member/snap/db";

  ReturnedDirectoryTest() { member_.config.snap_db_on_stop = true; }

  static void Serve(MemberHarness& member, const std::string& value) {
    member.OpenAndWaitReady();
    ASSERT_EQ(member.Put("a", value), Error::kOk);
    member.Stop();
    member.env.SyncEverything();
  }
  static Buckets Rows(MemberHarness& member) {
    return mvcc::boltfile::ReadImage(*member.env.ReadFile(kFile)).value();
  }
  static void Leave(MemberHarness& member, const Buckets& rows) {
    ASSERT_OK(member.env.WriteFile(kFile, *mvcc::boltfile::WriteImage(rows)));
    member.env.SyncEverything();
  }
  // Simulates an edit with bbolt, which sets the latest key revision to this value.
  static void Edit(MemberHarness& member, const std::string& value) {
    Buckets rows = Rows(member);
    std::string& row = rows["key"].rbegin()->second;
    const std::string former = row;
    mvcc::KeyValueView kv = *mvcc::KeyValueView::Parse(former);
    kv.value = value;
    row = kv.Encode();
    Leave(member, rows);
  }
  static uint64_t Applied(const Buckets& rows) {
    return ReadBigEndian64(rows.at("meta").at("consistent_index"));
  }
  static void SetApplied(Buckets* rows, uint64_t index) {
    std::string& row = (*rows)["meta"]["consistent_index"];
    row.clear();
    AppendBigEndian64(&row, index);
  }
  static void ExpectServes(MemberHarness& member, const std::string& value) {
    member.OpenAndWaitReady();
    EXPECT_EQ(member.Value("a"), value);
    EXPECT_FALSE(member.env.Exists(kFile));
    EXPECT_FALSE(member.env.Exists(kNumber));
  }
  // Expects an error with the indexes of the bbolt file and the backend, and with the next step.
  void ExpectRefused(uint64_t database, uint64_t store, const std::string& reason) {
    const std::string before = *member_.env.ReadFile(kFile);
    const Status refused = member_.Open();
    ASSERT_FALSE(refused.ok());
    const std::string text(refused.message());
    EXPECT_THAT(text,
                ::testing::HasSubstr("cannot be imported at index " + std::to_string(database)));
    EXPECT_THAT(text,
                ::testing::HasSubstr("RocksDB backend, which is at index " + std::to_string(store) +
                                     ", move the file out of the data directory"));
    EXPECT_THAT(text, ::testing::HasSubstr(reason));
    EXPECT_EQ(*member_.env.ReadFile(kFile), before);
    EXPECT_FALSE(member_.env.Exists(kReplaced));
    ASSERT_OK(member_.env.RemoveFile(kFile));
    ExpectServes(member_, "1");
  }

  MemberHarness member_;
};

TEST_F(ReturnedDirectoryTest, StopLeavesADatabaseThatTheNextStartRecognizes) {
  Serve(member_, "1");
  const Buckets rows = Rows(member_);
  EXPECT_EQ(rows.size(), 10u);
  EXPECT_EQ(rows.at("meta").at("storageVersion"), "3.7.0");
  EXPECT_EQ(mvcc::KeyValueView::Parse(rows.at("key").rbegin()->second)->value, "1");
  ExpectServes(member_, "1");
  EXPECT_FALSE(member_.env.Exists(kReplaced));
  EXPECT_FALSE(member_.env.Exists(kOriginal));
  member_.Stop();
  member_.config.snap_db_on_stop = false;
  ExpectServes(member_, "1");
  member_.Stop();
  EXPECT_FALSE(member_.env.Exists(kFile));
}

TEST_F(ReturnedDirectoryTest, ModifiedDatabaseReplacesTheStore) {
  Serve(member_, "1");
  Edit(member_, "edited");
  ExpectServes(member_, "edited");
  EXPECT_TRUE(member_.env.Exists(std::string(kReplaced) + "/CURRENT"));
  EXPECT_TRUE(member_.env.Exists(kOriginal));
  EXPECT_EQ(member_.Put("b", "2"), Error::kOk);
  member_.Crash();
  ExpectServes(member_, "edited");
  EXPECT_EQ(member_.Value("b"), "2");
}

// Simulates an etcd that ran and was killed, so the WAL is ahead of the bbolt file.
TEST_F(ReturnedDirectoryTest, ReplaysTheWalOnALaggingDatabase) {
  Serve(member_, "1");
  const Buckets older = Rows(member_);
  Serve(member_, "2");
  Leave(member_, older);
  ExpectServes(member_, "2");
  EXPECT_TRUE(member_.env.Exists(kReplaced));
}

TEST_F(ReturnedDirectoryTest, RejectsADatabaseAheadOfTheWal) {
  Serve(member_, "1");
  Buckets rows = Rows(member_);
  const uint64_t applied = Applied(rows);
  SetApplied(&rows, applied + 5);
  Leave(member_, rows);
  ExpectRefused(applied + 5, applied, "adjusted commit index is ahead of the last WAL entry");
}

TEST_F(ReturnedDirectoryTest, RejectsADatabaseOlderThanTheStartOfTheWal) {
  member_.config.snapshot_count = 3;
  Serve(member_, "0");
  const Buckets older = Rows(member_);
  member_.OpenAndWaitReady();
  for (int i = 0; i < 10; ++i) ASSERT_EQ(member_.Put("a", "1"), Error::kOk);
  ASSERT_TRUE(member_.StepUntil([&] {
    const auto records = wal::ValidSnapshotEntries(member_.env, "/data/member/wal");
    return records.ok() && wal::FurthestSnapshot(*records).index > Index(Applied(older));
  }));
  member_.Stop();
  const uint64_t applied = Applied(Rows(member_));
  Leave(member_, older);
  ExpectRefused(Applied(older), applied, "snap: snapshot file doesn't exist");
}

TEST_F(ReturnedDirectoryTest, ADatabaseOfAnotherClusterIsRefused) {
  Serve(member_, "1");
  Buckets rows = Rows(member_);
  rows["members"].clear();
  Leave(member_, rows);
  ExpectRefused(Applied(rows), Applied(rows), "belongs to another cluster");
}

TEST_F(ReturnedDirectoryTest, ADatabaseOfAnotherReleaseIsRefused) {
  Serve(member_, "1");
  Buckets rows = Rows(member_);
  rows["meta"]["storageVersion"] = "3.8.0";
  Leave(member_, rows);
  ExpectRefused(Applied(rows), Applied(rows), "directories of etcd 3.4 to 3.7");
}

TEST_F(ReturnedDirectoryTest, ADamagedDatabaseIsRefused) {
  Serve(member_, "1");
  Buckets rows = Rows(member_);
  rows["key"].rbegin()->second = "no row";
  Leave(member_, rows);
  ExpectRefused(Applied(rows), Applied(rows), "damaged record");
  member_.Stop();
  ASSERT_OK(member_.env.WriteFile(kFile, "no database"));
  EXPECT_CODE(kDataLoss, member_.Open());
}

TEST_F(ReturnedDirectoryTest, FlippedStoreNameIsNotMistakenForAnInterruptedSwap) {
  Serve(member_, "1");
  ASSERT_OK(member_.env.WriteFile("/data/member/STORE", "store-1\n"));
  const std::vector<std::string> before = *member_.env.List("/data/member");
  EXPECT_THAT(std::string(member_.Open().message()), ::testing::HasSubstr("/data/member/STORE"));
  EXPECT_EQ(*member_.env.List("/data/member"), before);
}

TEST_F(ReturnedDirectoryTest, AStoreWithoutItsNameFileSurvivesADamagedDatabase) {
  Serve(member_, "1");
  Buckets rows = Rows(member_);
  rows["key"].rbegin()->second = "no row";
  Leave(member_, rows);
  ASSERT_OK(member_.env.RemoveFile("/data/member/STORE"));
  EXPECT_FALSE(member_.Open().ok());
  EXPECT_TRUE(member_.env.Exists("/data/member/store-0/CURRENT"));
}

// That etcd exits immediately, because the WAL does not begin at the first entry.
TEST_F(ReturnedDirectoryTest, IgnoresAnEmptyDatabaseCreatedByEtcd) {
  Serve(member_, "1");
  for (const std::string& begun : {std::string(), *mvcc::boltfile::WriteImage({}),
                                   *mvcc::boltfile::WriteImage({{"meta", {}}})}) {
    ASSERT_OK(member_.env.WriteFile(kFile, begun));
    ExpectServes(member_, "1");
    EXPECT_FALSE(member_.env.Exists(kReplaced));
    member_.Stop();
  }
}

Status WriteEtcdDatabase(Env& env, const DataPaths& paths, const mvcc::Store& store) {
  EtcdDatabaseWriter writer(env, paths, store);
  for (bool done = false; !done;) {
    ASSIGN_OR_RETURN(done, writer.Step());
  }
  return absl::OkStatus();
}

// However far a running member gets in writing the file, the backend remains authoritative.
TEST_F(ReturnedDirectoryTest, AKillWhileTheDatabaseIsWrittenChangesNothing) {
  int whole = 0;
  for (int64_t calls = 1; whole < 2; ++calls) {
    MemberHarness member;
    member.OpenAndWaitReady();
    ASSERT_EQ(member.Put("a", "1"), Error::kOk);
    const DataPaths paths = DataPaths::Of(member.config);
    std::shared_ptr<mvcc::Store> store = member.server->state().store().Get();
    ASSERT_OK(WriteEtcdDatabase(member.env, paths, *store));  // This file is replaced below.
    ASSERT_EQ(member.Put("a", "2"), Error::kOk);
    member.env.FailFromNthCall(FaultEnv::Op::kAny, calls, absl::InternalError("power cut"));
    if (WriteEtcdDatabase(member.env, paths, *store).ok()) ++whole;
    member.env.PowerOff();
    member.server.reset();
    store.reset();
    member.env.PowerOn({.files = calls % 3 == 0 ? Unsynced::kSectorsKept : Unsynced::kLost,
                        .names = calls % 2 == 0 ? Unsynced::kLost : Unsynced::kPrefixKept,
                        .seed = static_cast<uint64_t>(calls)});
    SCOPED_TRACE("after " + std::to_string(calls) + " calls");
    ExpectServes(member, "2");
    ASSERT_FALSE(member.env.Exists(kReplaced));
    ASSERT_LT(calls, 200);
  }
}

TEST_F(ReturnedDirectoryTest, InterruptedStoreSwapIsCompletedByTheNextStart) {
  int whole = 0;
  for (int64_t calls = 1; whole < 2; calls += 3) {
    MemberHarness member;
    member.config.snap_db_on_stop = true;
    Serve(member, "1");
    Edit(member, "edited");
    member.env.FailFromNthCall(FaultEnv::Op::kAny, calls, absl::InternalError("power cut"));
    if (Bootstrap(member.config, member.env, member.clock).ok()) ++whole;
    member.env.Crash({.files = calls % 2 == 0 ? Unsynced::kSectorsKept : Unsynced::kLost,
                      .names = calls % 4 < 2 ? Unsynced::kLost : Unsynced::kPrefixKept,
                      .seed = static_cast<uint64_t>(calls)});
    SCOPED_TRACE("after " + std::to_string(calls) + " calls");
    ExpectServes(member, "edited");
    ASSERT_TRUE(member.env.Exists(std::string(kReplaced) + "/CURRENT"));
    ASSERT_FALSE(member.env.Exists(std::string(kReplaced) + "-2"));
    ASSERT_TRUE(member.env.Exists(kOriginal));
    ASSERT_LT(calls, 2000);
  }
}

}  // namespace
}  // namespace kvorum::server
