#pragma once
// A restored data directory on the real file system, and the ways in which a member changes it.

#include <string>
#include <vector>

#include "base/log/log.h"
#include "cmd/kvorumutl/database/member_database.h"
#include "mvcc/store/store.h"
#include "proto/raft_internal.pb.h"
#include "server/bootstrap/bootstrap.h"
#include "tests/cmd/kvorumutl/tool_fixture.h"
#include "tests/testing/temp_dir.h"
#include "wal/wal.h"

namespace kvorum::utl {

class MemberTest : public ToolTest {
 protected:
  MemberTest() {
    CHECK_OK(log::Configure({.level = log::Level::kFatal}));
    CHECK_OK(PosixEnv().WriteFile(dir_ / "saved", WithSum(*WriteImage(SmallDatabase()))));
    CHECK(Run("snapshot restore " + (dir_ / "saved") + " --data-dir " + data_) == 0);
    // Drops the preallocated space, which every read of the WAL would scan.
    CHECK_OK(PosixEnv().Open(Segments().front(), OpenMode::kReadWrite).value()->Truncate(4096));
  }
  Env& disk() override { return PosixEnv(); }

  // Opens the directory as a starting server does. The first call builds the RocksDB backend.
  server::Recovered Start() {
    server::Config config;
    config.data_dir = data_;
    config.log_bounds.segment_bytes = 16 << 10;
    StatusOr<server::Recovered> member = server::Bootstrap(config, PosixEnv(), clock_);
    CHECK_OK(member.status());
    return *std::move(member);
  }

  enum class Stage { kLogged, kCommitted, kApplied };
  // Starts the member, takes `count` writes of 1 KB as far as `stage`, and stops it.
  void Write(int count, Stage stage = Stage::kApplied, Term term = Term(1)) {
    server::Recovered member = Start();
    const auto store = *mvcc::Store::Open(std::move(member.backend), {});
    etcdserverpb::InternalRaftRequest request;
    request.mutable_header()->set_id(1);
    request.mutable_put()->set_key("k");
    request.mutable_put()->set_value(std::string(986, 'e'));
    for (int i = 0; i < count; ++i) {
      const LogEntry entry{.term = term,
                           .index = member.wal->last_index() + 1,
                           .data = SharedBytes(request.SerializeAsString())};
      const Index commit = stage == Stage::kLogged ? member.applied : entry.index;
      CHECK_OK(member.wal->Save({.term = term, .commit = commit}, {&entry, 1}));
      if (stage != Stage::kApplied) continue;
      mvcc::WriteTxn txn = store->Begin();
      txn.Put("k", std::string(1000, 'v'), LeaseId(0));
      txn.End();
      CHECK_OK(store->Commit({.index = entry.index, .term = entry.term}));
    }
    CHECK_OK(store->backend().Flush());
    CHECK_OK(member.wal->Close());
  }

  // Leaves a backend at entry 3, and a WAL that has a snapshot at entry 33 and ends at entry 43.
  void WriteWalPastTheBackend() {
    Write(2, Stage::kApplied, Term(2));
    Write(40, Stage::kCommitted, Term(2));
    CHECK_OK(Start().wal->SaveSnapshot(
        {.index = Index(33), .term = Term(2), .conf_state = raftpb::ConfState()}));
  }

  // Leaves snap/db as etcd does after it has applied the WAL up to `index`.
  void WriteEtcdDatabase(uint64_t index) {
    Buckets buckets = SmallDatabase();
    buckets["members"] = {{"8e9e05c52164694d", R"({"id":10276657743932975437})"}};
    buckets["meta"]["consistent_index"] = BigEndian(index);
    buckets["meta"]["term"] = BigEndian(1);
    CHECK_OK(PosixEnv().WriteFile(paths_.etcd_database(), *WriteImage(buckets)));
  }

  static std::vector<std::string> Files(const std::string& dir, std::string_view suffix) {
    std::vector<std::string> paths;
    const StatusOr<std::vector<std::string>> names = PosixEnv().List(dir);
    for (const std::string& name : *names) {
      if (name.ends_with(suffix)) paths.push_back(JoinPath(dir, name));
    }
    return paths;
  }
  std::vector<std::string> Segments() const { return Files(paths_.wal, ".wal"); }

  static void FlipBit(const std::string& path, size_t offset) {
    std::string bytes = *PosixEnv().ReadFile(path);
    bytes.at(offset) ^= 1;
    CHECK_OK(PosixEnv().WriteFile(path, bytes));
  }

  const TempDir dir_;
  const std::string data_ = dir_ / "data";
  const server::DataPaths paths_ = MemberPaths(data_);
};

}  // namespace kvorum::utl
