// Covers states that a real server cannot produce on demand. See also tests/compat/utl/.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>
#include <random>
#include <set>

#include "base/files/read_only_file.h"
#include "base/strings.h"
#include "proto/raft_internal.pb.h"
#include "tests/cmd/kvorumutl/member_fixture.h"

namespace kvorum::utl {
namespace {

using ::testing::AllOf;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::Not;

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

  int RunSalvage() {
    return RunOurs({"snapshot", "save", "--salvage", saved_, "--data-dir", data_});
  }
  // Returns the keys of the snapshot's records, after the three of SmallDatabase.
  std::vector<std::string> SavedKeys() {
    std::vector<std::string> keys;
    const Buckets buckets = *ReadImage(*PosixEnv().ReadFile(saved_));
    for (const auto& [revision, row] : buckets.at("key")) {
      keys.emplace_back(mvcc::KeyValueView::Parse(row)->key);
    }
    keys.erase(keys.begin(), keys.begin() + 3);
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

  FailingDisk disk_;
  const std::string saved_ = dir_ / "salvaged.db";
};

TEST_F(SalvageTest, ReadErrorsLoseOnlyTheirBlocks) {
  // Each value fills a block. The WAL lacks them, so it cannot replace the file.
  std::vector<std::string> values;
  {
    server::Recovered member = Start();
    const auto store = *mvcc::Store::Open(std::move(member.backend), {});
    std::mt19937 random(1);
    for (int i = 0; i < 8; ++i) {
      std::string& value = values.emplace_back(20'000, '\0');
      for (char& c : value) c = static_cast<char>(random());
      mvcc::WriteTxn txn = store->Begin();
      txn.Put(StrCat("k", i), value, LeaseId(0));
      txn.End();
    }
    ASSERT_OK(store->Commit({.index = Index(2), .term = Term(2)}));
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
  ASSERT_EQ(RunSalvage(), 0) << err();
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
  ASSERT_EQ(RunSalvage(), 0) << err();
  EXPECT_THAT(SavedKeys(), ElementsAre("committed"));
  EXPECT_THAT(err(), AllOf(HasSubstr("the WAL entries 3 to 10"), Not(HasSubstr("lost revisions"))));
}

TEST_F(SalvageTest, ReportsAnEntryOnWhichAMemberWouldExit) {
  Write(2, Stage::kCommitted, Term(2));
  ASSERT_EQ(RunSalvage(), 0) << err();
  EXPECT_THAT(err(), HasSubstr("cannot apply entry 2"));
}

}  // namespace
}  // namespace kvorum::utl
