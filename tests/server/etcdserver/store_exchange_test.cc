// A follower receives a snapshot on a disk with space for two copies of its state, but not three:
// first the old store and the snapshot file, then the file and the new store.
#include "server/etcdserver/store_exchange.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <stdexcept>
#include <string>
#include <vector>

#include "server/fatal.h"
#include "tests/server/cluster_harness.h"
#include "tests/testing/damage_file.h"

namespace kvorum::server {
namespace {

using ::testing::HasSubstr;
using ::testing::IsEmpty;

class StoreExchangeTest : public ::testing::Test {
 protected:
  static constexpr size_t kKeys = 60;
  static constexpr size_t kValueBytes = 50'000;
  static constexpr uint64_t kCopyBytes = kKeys * kValueBytes;
  // Space for everything besides the copies: the WAL and store files that are not yet flushed.
  static constexpr uint64_t kSlackBytes = kCopyBytes / 2;

  // One follower misses so many writes that it needs a snapshot.
  void SetUp() override {
    cluster_.Configure([](Config* config) {
      config->snapshot_count = 50;
      config->snapshot_catchup_entries = 10;
      config->log_bounds.segment_bytes = 200'000;
      config->max_wals = 0;  // Purged segments would make space for a third copy.
    });
    cluster_.OpenAndWaitReady();
    late_ = (cluster_.leader() + 1) % 3;
    PutCopy("k");
    ASSERT_TRUE(cluster_.StepUntil([&] { return Caught(); }));
    cluster_.Stop(late_);
    for (int i = 0; i < 100; ++i) ASSERT_EQ(Put("small", std::to_string(i)), Error::kOk);
  }
  void TearDown() override { SetFatalHandlerForTest({}); }

  Error Put(const std::string& key, const std::string& value) {
    return cluster_.Put(cluster_.leader(), key, value);
  }
  void PutCopy(const std::string& prefix) {
    for (size_t i = 0; i < kKeys; ++i) {
      std::string value(kValueBytes, '\0');  // Filled with incompressible bytes.
      for (char& c : value) c = static_cast<char>(random_->Uniform(256));
      ASSERT_EQ(Put(prefix + std::to_string(i), value), Error::kOk);
    }
  }
  FaultEnv& env() { return cluster_.nodes[late_]->env; }
  EtcdServer& late() { return cluster_.at(late_); }
  bool Caught() {
    return late().status().raft_applied_index ==
           cluster_.at(cluster_.leader()).status().raft_applied_index;
  }
  void LimitDisk(uint64_t more_bytes) { env().SetDiskBytes(env().UsedBytes() + more_bytes); }
  // Leaves room for the buffers of a build, and for `index_bytes`.
  void LimitMemory(int64_t index_bytes) {
    cluster_.nodes[late_]->memory = std::make_unique<MemoryLimit>(
        1000 << 20, &cluster_.clock, [index_bytes] { return ((900 - 64) << 20) - index_bytes; });
  }
  int64_t LeadersIndexBytes() {
    return cluster_.at(cluster_.leader()).state().store()->index_bytes();
  }
  void ExpectEqual() {
    ASSERT_TRUE(cluster_.StepUntil([&] { return cluster_.AllReady() && Caught(); }));
    EXPECT_EQ(cluster_.HashKv(late_), cluster_.HashKv(cluster_.leader()));
    cluster_.StepFor(std::chrono::seconds(2));
    EXPECT_THAT(Names("/data/member/snap", ".db"), IsEmpty());
    EXPECT_EQ(Names("/data/member", "").size(), 5u) << "DIRECTORY-IDS, STORE, a store, snap, wal";
  }
  // Returns the names of the files in `dir` with the suffix `end`.
  std::vector<std::string> Names(const std::string& dir, std::string_view end) {
    std::vector<std::string> names = *env().List(dir);
    std::erase_if(names, [&](const std::string& name) { return !name.ends_with(end); });
    return names;
  }
  Error Read() {
    etcdserverpb::RangeRequest request;
    request.set_key("k1");
    RangeResult result;
    return late().Range(request, &result);
  }

  std::unique_ptr<Random> random_ = NewSeededRandom(1);
  ClusterHarness cluster_{3};
  size_t late_ = 0;
};

TEST_F(StoreExchangeTest, SpaceForTwoCopiesIsEnough) {
  LimitDisk(kCopyBytes + kSlackBytes);
  ASSERT_OK(cluster_.Open(late_));
  ExpectEqual();
}

TEST_F(StoreExchangeTest, SecondIndexThatFitsIsBuiltBesideTheFirst) {
  LimitMemory(2 * LeadersIndexBytes());
  ASSERT_OK(cluster_.Open(late_));
  const std::shared_ptr<mvcc::Store> reader = late().state().store().GetReadable();
  EXPECT_TRUE(cluster_.StepUntil([&] { return Caught(); }));
}

TEST_F(StoreExchangeTest, ValueCacheYieldsToTheSecondIndex) {
  std::shared_ptr<mvcc::Store> reader;
  // The index fits only while the first store's cache is empty.
  cluster_.nodes[late_]->memory = std::make_unique<MemoryLimit>(1000 << 20, &cluster_.clock, [&] {
    return reader != nullptr && reader->cache_bytes() > 0 ? 880 << 20 : 0;
  });
  ASSERT_OK(cluster_.Open(late_));
  reader = late().state().store().GetReadable();
  ASSERT_OK(reader->Range({.key = "a", .end = "z"}));
  ASSERT_GT(reader->cache_bytes(), 0);
  EXPECT_TRUE(cluster_.StepUntil([&] { return Caught(); }));
}

TEST_F(StoreExchangeTest, SecondIndexThatDoesNotFitAwaitsTheEndOfTheFirst) {
  LimitMemory(LeadersIndexBytes());
  ASSERT_OK(cluster_.Open(late_));
  std::shared_ptr<mvcc::Store> reader = late().state().store().GetReadable();
  ASSERT_TRUE(cluster_.StepUntil([&] { return Read() == Error::kRebuilding; }));
  cluster_.StepFor(std::chrono::seconds(5));
  EXPECT_EQ(late().state().store()->index_bytes(), 0);
  reader.reset();
  ExpectEqual();
}

TEST_F(StoreExchangeTest, LeaderWithADamagedSstFileExitsInsteadOfRetryingForever) {
  const size_t leader = cluster_.leader();
  ASSERT_OK(cluster_.at(leader).state().store()->backend().Flush());
  DamageLargestSstFile(cluster_.nodes[leader]->env, "/data/member/store-0");
  SetFatalHandlerForTest([](std::string_view msg) { throw std::string(msg); });
  ASSERT_OK(cluster_.Open(late_));
  try {
    cluster_.StepUntil([&] { return Caught(); });
    ADD_FAILURE() << "the leader is still running";
  } catch (const std::string& msg) {
    EXPECT_EQ(msg, "the RocksDB backend is damaged");
  }
}

// A bbolt file has no checksums, so an etcd leader with a bad disk can send such records.
TEST_F(StoreExchangeTest, SnapshotWithAnUndecodableRecordIsRejectedAndTheFollowerLives) {
  using mvcc::Bucket;
  SetFatalHandlerForTest([](std::string_view msg) { throw std::runtime_error(std::string(msg)); });
  mvcc::Batch& batch = cluster_.at(cluster_.leader()).state().store()->backend().batch();
  ASSERT_OK(cluster_.Open(late_));
  for (const Bucket bucket :
       {Bucket::kLease, Bucket::kAuthUsers, Bucket::kAuthRoles, Bucket::kAlarm}) {
    SCOPED_TRACE(BucketName(bucket));
    batch.Put(bucket, "\xff", "\xff");
    ASSERT_EQ(Put("commit", "1"), Error::kOk);
    cluster_.StepFor(std::chrono::seconds(5));
    ASSERT_FALSE(Caught());
    batch.Delete(bucket, "\xff");
  }
  ASSERT_EQ(Put("commit", "2"), Error::kOk);
  ExpectEqual();
}

// The placeholder store is empty, which an export would report as corruption.
TEST_F(StoreExchangeTest, LeaderWithoutAStoreSendsNoSnapshot) {
  using Type = raft::MessageType;
  SetFatalHandlerForTest([](std::string_view msg) { throw std::runtime_error(std::string(msg)); });
  LimitDisk(kCopyBytes + kSlackBytes);
  ASSERT_OK(cluster_.Open(late_));
  std::shared_ptr<mvcc::Store> reader = late().state().store().GetReadable();
  ASSERT_TRUE(cluster_.StepUntil([&] { return Read() == Error::kRebuilding; }));
  cluster_.StepFor(std::chrono::seconds(1));

  // The member wins the next election, and its first append is rejected by an empty log.
  const size_t former = cluster_.leader();
  const MemberId self = cluster_.IdOf(late_);
  cluster_.Stop(former);
  bool rejected = false;
  cluster_.network.lose = [&](const raft::Message& message) {
    if (message.from != self) return message.type == Type::kPreVote;
    if (message.type != Type::kApp) return false;
    rejected = true;
    cluster_.network.Inject({.type = Type::kAppResp,
                             .to = self,
                             .from = message.to,
                             .term = message.term,
                             .index = message.index,
                             .reject = true});
    return true;
  };
  ASSERT_TRUE(cluster_.StepUntil([&] { return rejected; }));
  cluster_.StepFor(std::chrono::milliseconds(500));

  cluster_.network.lose = [](const raft::Message&) { return false; };
  reader.reset();
  ASSERT_TRUE(cluster_.StepUntil([&] { return Read() == Error::kOk; }));
}

// Existing readers keep the old store and its disk space. New readers are told to retry.
TEST_F(StoreExchangeTest, ReadersOfTheOldStoreAreWaitedFor) {
  LimitDisk(kCopyBytes + kSlackBytes);
  ASSERT_OK(cluster_.Open(late_));
  EXPECT_EQ(Read(), Error::kOk);
  const Revision revision = late().revision();
  std::shared_ptr<mvcc::Store> reader = late().state().store().GetReadable();
  const std::unique_ptr<DatabaseExport> backup = late().NewDatabaseExport();
  ASSERT_TRUE(cluster_.StepUntil([&] { return Read() == Error::kRebuilding; }));
  bool done = false;
  EXPECT_EQ(backup->Plan(&done), Error::kRebuilding) << "its client may take for ever";
  EXPECT_EQ(late().NewDatabaseExport()->Plan(&done), Error::kRebuilding);
  cluster_.StepFor(std::chrono::seconds(5));
  EXPECT_EQ(Read(), Error::kRebuilding);
  EXPECT_GE(late().revision(), revision);
  EXPECT_EQ(late().state().store().Get()->current_revision(), reader->current_revision());
  EXPECT_OK(reader->Range({.key = "k1"})) << "it is whole";
  EXPECT_EQ(Put("other", "1"), Error::kOk);

  reader.reset();
  ExpectEqual();
  EXPECT_EQ(Read(), Error::kOk);
}

TEST_F(StoreExchangeTest, FollowerWithoutSpaceForTheSnapshotContinuesUnchanged) {
  env().Inject({.op = FaultEnv::Op::kWrite,
                .nth = 10,
                .and_all_after = true,
                .path_part = "/member/snap/tmp",
                .status = absl::ResourceExhaustedError("No space left on device")});
  ASSERT_OK(cluster_.Open(late_));
  const mvcc::Store* const store = late().state().store().Get().get();
  cluster_.StepFor(std::chrono::seconds(30));
  EXPECT_EQ(late().state().store().Get().get(), store);
  EXPECT_EQ(Read(), Error::kOk);
  EXPECT_THAT(Names("/data/member/snap", ""),
              ::testing::Not(::testing::Contains(HasSubstr("tmp"))));
  env().ClearFaults();
  ExpectEqual();
}

// Another program fills the disk during the build, and leaves no more free space than before.
TEST_F(StoreExchangeTest, BuildIsRetriedEvenIfFreeSpaceHasNotGrown) {
  ASSERT_OK(cluster_.Open(late_));
  env().SetFreeBytes(1 << 30);
  env().Inject({.op = FaultEnv::Op::kCreateDir,
                .and_all_after = true,
                .path_part = "/member/store-",
                .status = absl::ResourceExhaustedError("No space left on device")});
  ASSERT_TRUE(cluster_.StepUntil([&] { return Read() == Error::kRebuilding; }));
  cluster_.StepFor(std::chrono::seconds(5));
  ASSERT_EQ(Read(), Error::kRebuilding);
  env().ClearFaults();
  ExpectEqual();
}

TEST_F(StoreExchangeTest, PowerLossAtAnyPointNeedsNoExtraSpace) {
  struct PowerCut {};
  SetFatalHandlerForTest([](std::string_view) { throw PowerCut(); });
  LimitDisk(kCopyBytes + kSlackBytes);
  int cuts = 0;
  for (int64_t calls = 1;; calls += 1 + calls / 4) {
    ASSERT_OK(cluster_.Open(late_)) << "after " << cuts << " cuts";
    env().FailFromNthCall(FaultEnv::Op::kAny, calls, absl::InternalError("power cut"));
    try {
      if (cluster_.StepUntil([&] { return cluster_.AllReady() && Caught(); })) break;
    } catch (const PowerCut&) {
    }
    cluster_.Crash(late_, {.files = cuts % 2 == 0 ? Unsynced::kLost : Unsynced::kSectorsKept,
                           .names = cuts % 3 == 0 ? Unsynced::kPrefixKept : Unsynced::kLost,
                           .seed = static_cast<uint64_t>(calls)});
    ++cuts;
  }
  env().ClearFaults();
  EXPECT_GT(cuts, 10);
  ExpectEqual();
}

// The WAL already depends on the snapshot, but other programs have used up the disk space.
TEST_F(StoreExchangeTest, StartWithoutSpaceReportsItAndLosesNothing) {
  struct Ended {};
  SetFatalHandlerForTest([](std::string_view) { throw Ended(); });
  PutCopy("more");
  ASSERT_OK(cluster_.Open(late_));
  env().Inject({.op = FaultEnv::Op::kOpen,
                .and_all_after = true,
                .path_part = "/member/store-",
                .status = absl::InternalError("killed")});
  EXPECT_THROW((void)cluster_.StepUntil([&] { return Caught(); }), Ended);
  cluster_.Crash(late_);
  ASSERT_THAT(Names("/data/member/snap", ".snap.db"), ::testing::SizeIs(1));

  // The old store is deleted first, but frees only half of the space needed.
  ASSERT_OK(env().WriteFile("/others", std::string(2 * kCopyBytes, 'x')));
  env().SetDiskBytes(env().UsedBytes());
  for (int i = 0; i < 3; ++i) {
    const Status full = cluster_.Open(late_);
    EXPECT_CODE(kResourceExhausted, full);
    EXPECT_THAT(std::string(full.message()),
                HasSubstr("not enough disk space to build the RocksDB backend from"));
    EXPECT_THAT(Names("/data/member/snap", ".snap.db"), ::testing::SizeIs(1));
  }
  ASSERT_OK(env().RemoveFile("/others"));
  ASSERT_OK(cluster_.Open(late_));
  ExpectEqual();
}

}  // namespace
}  // namespace kvorum::server
