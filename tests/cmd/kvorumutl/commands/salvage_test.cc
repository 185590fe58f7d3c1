// Covers states that a real server cannot produce on demand. See also tests/compat/utl/.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <random>
#include <set>

#include "base/files/read_only_file.h"
#include "base/strings.h"
#include "mvcc/store/compaction.h"
#include "proto/raft_internal.pb.h"
#include "tests/cmd/kvorumutl/member_fixture.h"
#include "wal/decoder.h"
#include "wal/sync_mark.h"

namespace kvorum::utl {
namespace {

using ::testing::AllOf;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Not;
using ::testing::SizeIs;

// The real file system, on which reads of the bytes in `bad` fail with EIO.
class FailingDisk final : public Env {
 public:
  std::map<std::string, std::set<uint64_t>> bad;

  StatusOr<std::unique_ptr<File>> Open(const std::string& path, OpenMode mode,
                                       uint32_t permissions) override {
    ASSIGN_OR_RETURN(std::unique_ptr<File> file, env_.Open(path, mode, permissions));
    if (!bad.contains(path)) return file;
    return std::make_unique<Failing>(std::move(file), bad.at(path));
  }
  StatusOr<FileInfo> Stat(const std::string& path) override { return env_.Stat(path); }
  StatusOr<std::vector<std::string>> List(const std::string& dir) override {
    return env_.List(dir);
  }
  StatusOr<uint64_t> FreeBytes(const std::string& path) override { return env_.FreeBytes(path); }
  Status CreateDir(const std::string& dir, uint32_t mode) override {
    return env_.CreateDir(dir, mode);
  }
  Status Rename(const std::string& a, const std::string& b) override { return env_.Rename(a, b); }
  Status Link(const std::string& a, const std::string& b) override { return env_.Link(a, b); }
  Status RemoveFile(const std::string& path) override { return env_.RemoveFile(path); }
  Status RemoveDir(const std::string& dir) override { return env_.RemoveDir(dir); }
  Status SyncDir(const std::string& dir) override { return env_.SyncDir(dir); }

 private:
  struct Failing final : ReadOnlyFile {
    Failing(std::unique_ptr<File> f, std::set<uint64_t> b)
        : file(std::move(f)), offsets(std::move(b)) {}
    StatusOr<uint64_t> Size() override { return file->Size(); }
    StatusOr<size_t> ReadAt(uint64_t offset, std::span<char> out) override {
      const auto next = offsets.lower_bound(offset);
      if (next == offsets.end() || *next >= offset + out.size()) return file->ReadAt(offset, out);
      return absl::InternalError("read: Input/output error");
    }
    std::unique_ptr<File> file;
    std::set<uint64_t> offsets;
  };

  Env& env_ = PosixEnv();
};

class SalvageTest : public MemberTest {
 protected:
  Env& disk() override { return disk_; }

  int RunSave() {
    CHECK_OK(PosixEnv().RemoveAll(saved_));
    return RunOurs({"snapshot", "save", saved_, "--data-dir", data_});
  }
  int RunSalvage(bool discard_auth = false) {
    CHECK_OK(PosixEnv().RemoveAll(saved_));
    return RunOurs({"snapshot", "save", "--salvage", saved_, "--data-dir", data_,
                    discard_auth ? "--discard-auth" : "--discard-auth=false"});
  }
  void ExpectRefusalForAuth() {
    EXPECT_EQ(RunSalvage(), 1) << err();
    EXPECT_THAT(err(), AllOf(HasSubstr("weaker authentication"), HasSubstr("add --discard-auth")));
  }
  Buckets Saved() { return *ReadImage(*PosixEnv().ReadFile(saved_)); }
  // Returns the keys of the snapshot's records, except for those of SmallDatabase.
  std::vector<std::string> SavedKeys() {
    std::vector<std::string> keys;
    const Buckets buckets = Saved();
    for (const auto& [revision, row] : buckets.at("key")) {
      if (ReadBigEndian64(revision) > 4) keys.emplace_back(mvcc::KeyValueView::Parse(row)->key);
    }
    return keys;
  }
  static LogEntry PutEntry(uint64_t index, uint64_t term, const std::string& key,
                           uint64_t auth_revision = 0, size_t value_bytes = 1) {
    etcdserverpb::InternalRaftRequest request;
    request.mutable_header()->set_id(index);
    request.mutable_header()->set_auth_revision(auth_revision);
    request.mutable_put()->set_key(key);
    request.mutable_put()->set_value(std::string(value_bytes, 'v'));
    return {.term = Term(term),
            .index = Index(index),
            .data = SharedBytes(request.SerializeAsString())};
  }
  static void Log(wal::Wal& log, const LogEntry& entry, uint64_t commit) {
    CHECK_OK(log.Save({.term = entry.term, .commit = Index(commit)}, {&entry, 1}));
  }
  // Logs the entries 2 to 9, of 1 KB each, and returns the segment.
  std::string LogEight(uint64_t auth_revision = 0) {
    const server::Recovered member = Start();
    for (int i = 2; i < 10; ++i) {
      Log(*member.wal, PutEntry(i, 2, StrCat("key", i), auth_revision, 1000), i);
    }
    return Segments().back();
  }
  // Changes the backend without a new WAL entry, and returns the new SST file.
  template <typename Change>
  std::string Flush(const Change& change) {
    server::Recovered member = Start();
    const auto store = *mvcc::Store::Open(std::move(member.backend), {});
    change(*store);
    CHECK_OK(store->Commit(store->opened_at()));
    CHECK_OK(store->backend().Flush());
    return Files(paths_.member + "/store-1", ".sst").back();
  }
  static size_t Find(const std::string& path, std::string_view text) {
    return PosixEnv().ReadFile(path)->find(text);
  }
  // Returns the offset of each frame, and the end of the last one.
  static std::vector<uint64_t> FrameOffsets(const std::string& path) {
    const auto file = *PosixEnv().Open(path, OpenMode::kRead);
    wal::Decoder decoder({{.name = path, .file = file.get(), .size = *file->Size()}});
    std::vector<uint64_t> offsets = {0};
    for (wal::Record record; *decoder.Next(&record);) offsets.push_back(decoder.valid_bytes());
    return offsets;
  }
  static void Zero(const std::string& path, size_t offset, size_t count) {
    const auto file = *PosixEnv().Open(path, OpenMode::kReadWrite);
    CHECK_OK(file->WriteAt(offset, std::string(count, '\0')));
  }
  // Rewrites the segment as etcd would have written it.
  static void RemoveSyncMarks(const std::string& path) {
    std::string bytes = *PosixEnv().ReadFile(path);
    for (size_t at = 0; at < bytes.size(); at += 8) {
      const std::string_view rest = std::string_view(bytes).substr(at);
      if (wal::ParseSyncMark(rest)) bytes[at + rest.rfind(wal::kSyncMarkTag, 22) + 1] ^= 1;
    }
    CHECK_OK(PosixEnv().WriteFile(path, bytes));
  }

  FailingDisk disk_;
  const std::string saved_ = dir_ / "salvaged.db";
};

TEST_F(SalvageTest, ReadErrorsLoseOnlyTheirBlocks) {
  // Each value fills a block. The WAL lacks them, so it cannot replace the file.
  std::vector<std::string> values;
  {
    server::Recovered member = Start();
    const auto store = *mvcc::Store::Open(std::move(member.backend), {});
    std::mt19937 random(1);  // NOLINT(bugprone-random-generator-seed)
    for (int i = 0; i < 8; ++i) {
      std::string& value = values.emplace_back(20'000, '\0');
      for (char& c : value) c = static_cast<char>(random());
      mvcc::WriteTxn txn = store->Begin();
      txn.Put(StrCat("k", i), value, LeaseId(0));
      txn.End();
    }
    ASSERT_OK(store->Commit(store->opened_at()));
    ASSERT_OK(store->backend().Flush());
  }
  const std::string file = Files(paths_.member + "/store-1", ".sst").back();
  const std::string bytes = *PosixEnv().ReadFile(file);
  for (const int i : {1, 3, 4, 7}) disk_.bad[file].insert(bytes.find(values[i].substr(10'000, 32)));
  ASSERT_EQ(RunSalvage(), 0) << err();
  // The empty record keeps the revision of the lost k7.
  EXPECT_THAT(SavedKeys(), ElementsAre("k0", "k2", "k5", "k6", ""));
  EXPECT_THAT(err(), AllOf(HasSubstr("lost revisions: 5 to 6, 7 to 9, 11 to 12."),
                           HasSubstr("the disk failed to read 4 blocks of " + file)));
}

TEST_F(SalvageTest, ReadErrorInTheWalKeepsTheEntriesBeforeIt) {
  {
    const server::Recovered member = Start();
    Log(*member.wal, PutEntry(2, 2, "kept"), 2);
    Log(*member.wal, PutEntry(3, 2, "unreadable", 0, 12'000), 3);
    Log(*member.wal, PutEntry(4, 2, "later"), 4);
  }
  const std::string segment = Segments().back();
  disk_.bad[segment] = {PosixEnv().ReadFile(segment)->find("unreadable") + 6000};
  ExpectRefusalForAuth();
  ASSERT_EQ(RunSalvage(/*discard_auth=*/true), 0) << err();
  EXPECT_THAT(SavedKeys(), ElementsAre("kept"));
  EXPECT_THAT(err(), AllOf(HasSubstr(segment), HasSubstr("the WAL entries 3 to 4 are unreadable")));
}

TEST_F(SalvageTest, RefusesIfALaterRequestShowsALostAuthChange) {
  {
    const server::Recovered member = Start();
    Log(*member.wal, PutEntry(2, 2, "stands for an auth change"), 2);
    Log(*member.wal, PutEntry(3, 2, "later", /*auth_revision=*/5), 3);
  }
  const std::string segment = Segments().back();
  FlipBit(segment, PosixEnv().ReadFile(segment)->find("stands for"));
  EXPECT_EQ(RunSalvage(), 1);
  EXPECT_THAT(err(), AllOf(HasSubstr("weaker authentication"), HasSubstr(segment)));
  EXPECT_THAT(*PosixEnv().List(dir_.path()), ElementsAre("data", "saved"));
}

TEST_F(SalvageTest, DamageToTheFirstRecordOfASegmentLosesNothing) {
  const std::string segment = LogEight();
  for (size_t offset = 0; offset < 24; ++offset) {
    FlipBit(segment, offset);
    ASSERT_EQ(RunSalvage(), 0) << offset << err();
    EXPECT_THAT(SavedKeys(), SizeIs(8)) << offset << err();
    FlipBit(segment, offset);
  }
}

TEST_F(SalvageTest, RefusesIfUnreadableEntriesCouldHideAnAuthChange) {
  const std::string segment = LogEight();
  const std::string intact = *PosixEnv().ReadFile(segment);
  for (const bool marks : {true, false}) {
    for (const size_t offset : {0, 4096}) {
      ASSERT_OK(PosixEnv().WriteFile(segment, intact));
      if (!marks) RemoveSyncMarks(segment);
      Zero(segment, offset, 2048);
      ExpectRefusalForAuth();
      ASSERT_EQ(RunSalvage(/*discard_auth=*/true), 0) << err();
      EXPECT_THAT(err(), AllOf(HasSubstr(segment), HasSubstr("All later writes are missing")));
    }
  }
  ASSERT_OK(PosixEnv().RemoveFile(segment));
  ExpectRefusalForAuth();
}

TEST_F(SalvageTest, ALaterRequestShowsThatAuthIsUnchanged) {
  Flush([](mvcc::Store& store) {
    store.backend().batch().Put(mvcc::Bucket::kAuth, mvcc::kAuthEnabledKey, "\1");
  });
  const std::string segment = LogEight(/*auth_revision=*/4);
  FlipBit(segment, Find(segment, "key4"));
  ASSERT_EQ(RunSalvage(), 0) << err();
  EXPECT_EQ(Saved().at("auth").at("authEnabled"), "\1");

  FlipBit(segment, Find(segment, "key9"));
  ExpectRefusalForAuth();
  ASSERT_EQ(RunSalvage(/*discard_auth=*/true), 0) << err();
  EXPECT_THAT(err(), HasSubstr("no users and no roles, and authentication is disabled"));
  EXPECT_FALSE(Saved().at("auth").contains("authEnabled"));
  EXPECT_THAT(Saved().at("authUsers"), IsEmpty());
}

TEST_F(SalvageTest, QuotesTheFileInThePrintedRestore) {
  LogEight();
  const std::string file = dir_ / "last copy.db";
  ASSERT_EQ(RunOurs({"snapshot", "save", "--salvage", file, "--data-dir", data_}), 0) << err();
  EXPECT_THAT(out(), HasSubstr("snapshot restore '" + file + "' --data-dir"));
}

TEST_F(SalvageTest, DiscardAuthRequiresSalvage) {
  EXPECT_EQ(RunOurs({"snapshot", "save", "--discard-auth", saved_, "--data-dir", data_}), 1);
  EXPECT_THAT(err(), HasSubstr("--discard-auth requires --salvage"));
}

TEST_F(SalvageTest, OnlyASalvageWarnsOfATornTail) {
  const std::string segment = LogEight();
  const size_t sector = (Find(segment, "key9") / 512 + 1) * 512;
  Zero(segment, sector, 2048);
  for (const bool marks : {true, false}) {
    if (!marks) RemoveSyncMarks(segment);
    ASSERT_EQ(RunSalvage(), 0) << err();
    EXPECT_THAT(SavedKeys(), SizeIs(7));
    EXPECT_THAT(err(), HasSubstr("the WAL ends with an incomplete record after entry 8"));
    ASSERT_EQ(RunSave(), 0) << err();
    EXPECT_THAT(SavedKeys(), SizeIs(7));
    EXPECT_THAT(err(), IsEmpty());
  }
}

TEST_F(SalvageTest, WarnsOfATruncationBetweenRecords) {
  const std::string segment = LogEight();
  const uint64_t end = FrameOffsets(segment).back();
  const auto file = *PosixEnv().Open(segment, OpenMode::kReadWrite);
  ASSERT_OK(file->Truncate(end + 4096));
  ASSERT_EQ(RunSalvage(), 0) << err();
  EXPECT_THAT(err(), IsEmpty());
  ASSERT_OK(file->Truncate(end));
  ASSERT_EQ(RunSalvage(), 0) << err();
  EXPECT_THAT(err(), HasSubstr("the WAL ends without preallocated space"));
}

TEST_F(SalvageTest, APlainSaveWarnsOfATruncationWithinARecord) {
  const std::string segment = LogEight();
  ASSERT_OK(
      PosixEnv().Open(segment, OpenMode::kReadWrite).value()->Truncate(Find(segment, "key6")));
  ASSERT_EQ(RunSave(), 0) << err();
  EXPECT_THAT(SavedKeys(), SizeIs(4));
  EXPECT_THAT(err(), HasSubstr("the WAL ends without preallocated space after entry 5"));
}

TEST_F(SalvageTest, RefusesIfTheLastSegmentIsMissing) {
  {
    const server::Recovered member = Start();
    Log(*member.wal, PutEntry(2, 2, "fills the segment", 0, wal::kSegmentBytes), 2);
    Log(*member.wal, PutEntry(3, 2, "stands for an auth change"), 3);
  }
  ASSERT_THAT(Segments(), SizeIs(2));
  ASSERT_OK(PosixEnv().RemoveFile(Segments().back()));
  ExpectRefusalForAuth();
  EXPECT_THAT(err(), HasSubstr("start and stop it on a copy"));
}

TEST_F(SalvageTest, AnUnreadableLastBlockIsNotATornWrite) {
  const std::string segment = LogEight();
  // BadSectorEnv returns this for a block that begins with the last entry.
  const std::vector<uint64_t> frames = FrameOffsets(segment);
  const uint64_t last = *(std::ranges::upper_bound(frames, Find(segment, "key9")) - 1);
  const auto file = *PosixEnv().Open(segment, OpenMode::kReadWrite);
  ASSERT_OK(file->WriteAt(last, std::string(4096, '\xff')));
  ExpectRefusalForAuth();
}

TEST_F(SalvageTest, ReportsLostTransactionsWhoseFirstChangeWasCompacted) {
  const auto write = [](mvcc::Store& store, int item) {
    mvcc::WriteTxn txn = store.Begin();
    txn.Put("counter", "v", LeaseId(0));
    txn.Put(StrCat("item", item), "v", LeaseId(0));
    txn.End();
  };
  const std::string file = Flush([&write](mvcc::Store& store) {
    for (int item = 0; item < 3; ++item) write(store, item);
  });
  Flush([&write](mvcc::Store& store) {
    write(store, 3);
    ASSERT_EQ(store.Compact(store.current_revision()), mvcc::Error::kNone);
    using Progress = mvcc::Compactor::Progress;
    mvcc::Compactor compactor(store, SystemClock());
    for (Progress at = Progress::kMore; at == Progress::kMore || at == Progress::kWaitCommit;) {
      ASSERT_OK(store.Commit(store.opened_at()));
      at = *compactor.Step();
    }
  });
  ASSERT_OK(PosixEnv().RemoveFile(file));
  ASSERT_EQ(RunSalvage(/*discard_auth=*/true), 0) << err();
  EXPECT_THAT(err(), HasSubstr("lost revisions: 5 to 7"));
}

TEST_F(SalvageTest, IgnoresAMemberIdThatADamagedFileMayReplace) {
  std::string file;
  {
    // A follower adds the second file to the leader's checkpoint.
    const server::Recovered member = Start();
    const std::string own = **member.backend->Get(mvcc::Bucket::kLocal, mvcc::kMemberIdKey);
    const mvcc::Counters counters =
        *mvcc::Counters::Parse(**member.backend->Get(mvcc::Bucket::kLocal, mvcc::kCountersKey));
    for (const std::string& id : {BigEndian(77), own}) {
      member.backend->batch().Put(mvcc::Bucket::kLocal, mvcc::kMemberIdKey, id);
      ASSERT_OK(member.backend->Commit({}, counters));
      ASSERT_OK(member.backend->Flush());
    }
    file = Files(paths_.member + "/store-1", ".sst").back();
  }
  FlipBit(file, 5);
  EXPECT_EQ(RunSalvage(), 0) << err();
  EXPECT_THAT(err(), HasSubstr(file));
}

TEST_F(SalvageTest, LeavesNoGapInTheHistoryOfAKey) {
  std::vector<std::string> values;
  const std::string file = Flush([&values](mvcc::Store& store) {
    std::mt19937 random(1);  // NOLINT(bugprone-random-generator-seed)
    const auto write = [&](std::string_view put, std::string_view deleted) {
      std::string& value = values.emplace_back(20'000, '\0');
      for (char& c : value) c = static_cast<char>(random());
      mvcc::WriteTxn txn = store.Begin();
      if (!deleted.empty()) (void)txn.DeleteRange({.key = deleted});
      txn.Put(put, value, LeaseId(0));
      txn.End();
    };
    write("updated", "");
    write("recreated", "");
    write("updated", "recreated");  // It is lost.
    write("twice deleted", "");
    write("updated", "twice deleted");
    write("twice deleted", "");  // It is lost.
    write("recreated", "twice deleted");
    write("updated", "");
  });
  Log(*Start().wal, PutEntry(2, 2, "recreated"), 2);
  for (const int i : {2, 5}) FlipBit(file, Find(file, values[i].substr(10'000, 32)));
  EXPECT_EQ(RunSave(), 1);
  EXPECT_THAT(err(), AllOf(HasSubstr(file), HasSubstr("--salvage")));
  ASSERT_EQ(RunSalvage(), 0) << err();
  EXPECT_THAT(SavedKeys(), ElementsAre("updated", "recreated"));
  EXPECT_THAT(err(), HasSubstr("compacted at its last revision, 13"));
}

TEST_F(SalvageTest, AppliesNoEntryThatALeaderHasReplaced) {
  {
    const server::Recovered member = Start();
    Log(*member.wal, PutEntry(2, 2, "overwritten"), 1);
    Log(*member.wal, PutEntry(2, 3, "committed"), 2);
    Log(*member.wal, PutEntry(3, 3, "replaced by a snapshot"), 2);
    ASSERT_OK(member.wal->SaveSnapshot(
        {.index = Index(9), .term = Term(4), .conf_state = raftpb::ConfState()}));
    Log(*member.wal, PutEntry(10, 4, "after the snapshot"), 10);
  }
  ExpectRefusalForAuth();
  ASSERT_EQ(RunSalvage(/*discard_auth=*/true), 0) << err();
  EXPECT_THAT(SavedKeys(), ElementsAre("committed"));
  EXPECT_THAT(err(), AllOf(HasSubstr("the WAL entries 3 to 10"), Not(HasSubstr("lost revisions"))));
}

TEST_F(SalvageTest, ReportsAnEntryOnWhichAMemberWouldExit) {
  Log(*Start().wal, {.term = Term(2), .index = Index(2), .data = SharedBytes(std::string("e"))}, 1);
  EXPECT_EQ(RunSave(), 1);
  EXPECT_THAT(err(), HasSubstr("cannot apply entry 2"));
  EXPECT_THAT(*PosixEnv().List(dir_.path()), ElementsAre("data", "saved"));
  ASSERT_EQ(RunSalvage(), 0) << err();
  EXPECT_THAT(err(), HasSubstr("cannot apply entry 2"));
}

TEST_F(SalvageTest, CountsAVoterWithTheUrlOfALearnerThatMayHaveBeenRefused) {
  uint64_t index = 1;
  const auto commit = [&](raftpb::ConfChangeType type, uint64_t id, std::string_view host) {
    raftpb::ConfChange change;
    change.set_type(type);
    change.set_node_id(id);
    change.set_context(StrCat(R"({"id":)", id, R"(,"peerURLs":["http://)", host,
                              R"(:2380"],"isLearner":)",
                              type == raftpb::ConfChangeAddLearnerNode ? "true}" : "false}"));
    LogEntry entry{.term = Term(2), .index = Index(++index)};
    entry.type = EntryType::kConfChange;
    entry.data = SharedBytes(change.SerializeAsString());
    Log(*Start().wal, entry, index);
  };
  commit(raftpb::ConfChangeAddNode, 2, "b");
  commit(raftpb::ConfChangeAddLearnerNode, 3, "x");
  commit(raftpb::ConfChangeAddNode, 4, "x");
  commit(raftpb::ConfChangeRemoveNode, 2, "b");
  Log(*Start().wal, PutEntry(6, 2, "pending"), 5);
  ASSERT_EQ(RunSave(), 0) << err();
  EXPECT_THAT(SavedKeys(), IsEmpty());
  EXPECT_THAT(err(), HasSubstr("ends at index 5. It lacks the WAL entries up to index 6"));
}

TEST_F(SalvageTest, AppliesNoEntryThatAnotherVoterMustCommit) {
  const std::pair<std::string, std::string> members[] = {
      {"1f", R"({"id":31})"},
      {"8e9e05c52164694d", R"({"id":10276657743932975437,"isLearner":true})"}};
  Log(*Start().wal, PutEntry(2, 2, "committed"), 2);
  Log(*Start().wal, PutEntry(3, 2, "pending"), 2);
  // The member first gets a second voter, and then becomes its learner.
  for (const auto& member : members) {
    Flush([&member](mvcc::Store& store) {
      store.backend().batch().Put(mvcc::Bucket::kMembers, member.first, member.second);
    });
    ASSERT_EQ(RunSave(), 0) << err();
    EXPECT_THAT(SavedKeys(), ElementsAre("committed"));
    EXPECT_THAT(err(), HasSubstr("ends at index 2. It lacks the WAL entries up to index 3"));
  }
}

}  // namespace
}  // namespace kvorum::utl
