// Power cuts without damage. Any subset of the unsynced sectors reaches the disk, and every member
// must start again and serve every acknowledged write. This is the converse of tests/compat/damage:
// it fails if startup mistakes a torn write for corruption.

#include <gtest/gtest.h>

#include <algorithm>
#include <iostream>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/strings.h"
#include "proto/raft.pb.h"
#include "proto/record.pb.h"
#include "server/fatal.h"
#include "tests/e2e/rounds.h"
#include "tests/server/cluster_harness.h"
#include "wal/record_format.h"

namespace kvorum::server {
namespace {

constexpr int kRoundsPerDirectory = 8;
constexpr char kWalDir[] = "/data/member/wal";

// Thrown in place of the process exit.
struct FatalExit {
  std::string message;
};

// Counts the situations that the cuts produced, so that a test can assert that they occurred.
struct Coverage {
  int cuts = 0;
  int cuts_during_recovery = 0;
  int cuts_after_kill = 0;     // The previous process was killed and left unsynced data.
  int holes = 0;               // A sector of the WAL tail is missing and a later one is present.
  int commits_after_hole = 0;  // A commit index survived, but an entry that it covers did not.
  size_t writes = 0;
};

std::ostream& operator<<(std::ostream& out, const Coverage& c) {
  return out << c.cuts << " power cuts (" << c.cuts_during_recovery << " during recovery, "
             << c.cuts_after_kill << " after a kill), " << c.holes << " WAL tails with a hole ("
             << c.commits_after_hole << " with a commit index beyond it), " << c.writes
             << " acknowledged writes";
}

// Parses the frame at `offset` without verifying its checksum. Returns the size of the frame, or 0
// if there is none.
size_t ParseFrame(std::string_view segment, size_t offset, walpb::Record* record) {
  if (offset + wal::kFrameWordBytes > segment.size()) return 0;
  const wal::FrameSize size = wal::DecodeFrameWord(ReadLittleEndian64(segment.substr(offset)));
  const std::string_view body = segment.substr(offset + wal::kFrameWordBytes);
  if (size.record_bytes == 0 || size.body_bytes() > body.size()) return 0;
  if (!record->ParseFromArray(body.data(), static_cast<int>(size.record_bytes))) return 0;
  return wal::kFrameWordBytes + size.body_bytes();
}

template <typename Message>
bool ParseAs(const walpb::Record& record, wal::RecordType type, Message* message) {
  return record.type() == static_cast<int64_t>(type) && message->ParseFromString(record.data());
}

// Returns true if a hard state after `hole` commits more than the entries before `hole`.
bool CommitsBeyond(std::string_view segment, size_t hole) {
  walpb::Record record;
  raftpb::Entry last;
  size_t offset = 0;
  while (const size_t size = ParseFrame(segment.substr(0, hole), offset, &record)) {
    ParseAs(record, wal::RecordType::kEntry, &last);
    offset += size;
  }
  if (last.index() == 0) return false;
  for (offset = hole; offset < segment.size(); offset += wal::kFrameWordBytes) {
    raftpb::HardState state;
    if (ParseFrame(segment, offset, &record) > 0 &&
        ParseAs(record, wal::RecordType::kState, &state) && state.commit() > last.index()) {
      return true;
    }
  }
  return false;
}

// Classifies the last WAL segment without the server's decoder. The test's values contain no zero
// bytes, so a sector of zeros is one that did not reach the disk.
void CountTornTail(FaultEnv& env, Coverage* coverage) {
  std::vector<std::string> names = env.List(kWalDir).value();
  std::erase_if(names, [](const std::string& name) { return !name.ends_with(".wal"); });
  ASSERT_FALSE(names.empty());
  const std::string segment = env.ReadFile(JoinPath(kWalDir, std::ranges::max(names))).value();
  const std::string zeros(wal::kSectorBytes, '\0');
  size_t hole = 0;
  while (hole < segment.size() && segment.compare(hole, zeros.size(), zeros) != 0) {
    hole += zeros.size();
  }
  if (segment.find_first_not_of('\0', hole) == std::string::npos) return;
  ++coverage->holes;
  if (CommitsBeyond(segment, hole)) ++coverage->commits_after_hole;
}

// A cluster whose data directories go through one power cut after another.
class PowerCutRun {
 public:
  PowerCutRun(size_t members, uint64_t seed, Coverage* coverage)
      : cluster_(members), random_(NewSeededRandom(seed)), coverage_(*coverage) {
    cluster_.Configure([seed](Config* config) {
      // Small segments put some cuts into the switch to the next segment.
      config->log_bounds.segment_bytes = 128 << 10;
      // Without snapshots the backend is never flushed, and the WAL is the only copy.
      if (seed % 3 != 0) config->snapshot_count = 40;
      // With a short Raft log a lagging follower receives a snapshot.
      if (seed % 3 == 1) config->snapshot_catchup_entries = 20;
    });
    SetFatalHandlerForTest([](std::string_view message) { throw FatalExit{std::string(message)}; });
  }
  ~PowerCutRun() {
    coverage_.writes += acknowledged_.size();
    for (auto& node : cluster_.nodes) node->server.reset();  // before the calls that they refer to
    SetFatalHandlerForTest({});
  }

  void Start() { cluster_.OpenAndWaitReady(); }

  // Cuts the power of one member, leader or follower, while clients write.
  void CutOneMember() {
    const size_t victim = random_->Uniform(size());
    WriteUntilPowerIsOff(victim);
    Restart({victim});
  }

  // Cuts the power of all members at once, so that none can get a lost write back from a survivor.
  void CutAllMembers() {
    WriteUntilPowerIsOff(random_->Uniform(size()));
    std::vector<size_t> all;
    for (size_t i = 0; i < size(); ++i) all.push_back(i);
    Restart(all);
  }

  // Cuts the power of a follower while it receives a backlog of entries that are already committed.
  // The follower writes them and their commit index in one batch.
  void CutFollowerThatCatchesUp() {
    const size_t victim = (cluster_.leader() + 1 + random_->Uniform(size() - 1)) % size();
    const MemberId id = cluster_.IdOf(victim);
    cluster_.network.Cut(id);
    StartPuts(10 + random_->Uniform(50));
    ASSERT_TRUE(cluster_.StepUntil([this] { return CollectResponses(); }));
    cluster_.network.Heal(id);
    if (random_->Uniform(4) == 0) {
      ArmAnyCall(victim, 40);
    } else {
      ArmWalSync(victim, 1);
    }
    RunUntilPowerIsOff(victim, /*write=*/false);
    Restart({victim});
  }

  // Checks that every member serves every acknowledged write, with its value and revision.
  void Verify() {
    for (size_t i = 0; i < size(); ++i) {
      SCOPED_TRACE(StrCat("member ", i));
      cluster_.Get(i, "k");  // A linearizable read waits until the member has caught up.
      etcdserverpb::RangeRequest request;
      request.set_key("k");
      request.set_range_end("l");
      RangeResult result;
      ASSERT_EQ(cluster_.at(i).Range(request, &result), Error::kOk);
      etcdserverpb::RangeResponse response;
      FillRangeResponse(result, &response);
      size_t found = 0;
      for (const auto& kv : response.kvs()) {
        const auto write = acknowledged_.find(kv.key());
        if (write == acknowledged_.end()) continue;
        ASSERT_EQ(kv.mod_revision(), write->second.revision) << kv.key();
        ASSERT_TRUE(kv.value() == write->second.value) << kv.key();
        ++found;
      }
      ASSERT_EQ(found, acknowledged_.size()) << "acknowledged writes are lost";
    }
  }

 private:
  struct Write {
    std::string value;
    int64_t revision = 0;
  };
  struct PendingPut {
    std::string key;
    std::string value;
    std::unique_ptr<TestCall> call;
  };

  size_t size() const { return cluster_.nodes.size(); }
  FaultEnv& env(size_t i) { return cluster_.nodes[i]->env; }
  bool HasPower(size_t i) { return env(i).Stat("/").ok(); }
  int64_t OneTo(uint64_t n) { return 1 + static_cast<int64_t>(random_->Uniform(n)); }

  // Schedules the cut for one of the next `calls` changes of the disk.
  void ArmAnyCall(size_t i, uint64_t calls) {
    env(i).Inject({.nth = OneTo(calls), .power_off = true});
  }
  // Schedules the cut between a write to the WAL and one of its next `syncs` syncs.
  void ArmWalSync(size_t i, uint64_t syncs) {
    env(i).Inject(
        {.op = FaultEnv::Op::kSync, .nth = OneTo(syncs), .path_part = kWalDir, .power_off = true});
  }

  void StartPuts(uint64_t count) {
    const size_t leader = cluster_.leader();
    for (uint64_t i = 0; i < count && leader != kNobody; ++i) {
      PendingPut put;
      put.key = StrCat("k", ++keys_);
      put.value =
          put.key + std::string(random_->Uniform(random_->Uniform(4) == 0 ? 4000 : 400), 'x');
      put.call = cluster_.StartPut(leader, put.key, put.value);
      pending_.push_back(std::move(put));
    }
  }

  // Records the puts that have been acknowledged. Returns true if none is pending any more.
  bool CollectResponses() {
    std::erase_if(pending_, [this](const PendingPut& put) {
      if (!put.call->done()) return false;
      if (put.call->error == Error::kOk) {
        acknowledged_[put.key] = {
            .value = put.value,
            .revision = put.call->As<etcdserverpb::PutResponse>().header().revision()};
      }
      return true;
    });
    return pending_.empty();
  }

  void WriteUntilPowerIsOff(size_t victim) {
    if (random_->Uniform(2) == 0) {
      ArmAnyCall(victim, 40);
    } else {
      ArmWalSync(victim, 6);
    }
    RunUntilPowerIsOff(victim, /*write=*/true);
  }

  // Returns when the scheduled cut has happened, or after a bounded number of steps.
  void RunUntilPowerIsOff(size_t victim, bool write) {
    try {
      for (int step = 0; step < 200 && HasPower(victim); ++step) {
        if (write && pending_.size() < 16 && random_->Uniform(2) == 0) StartPuts(OneTo(8));
        if (!cluster_.Step()) cluster_.clock.Advance(std::chrono::milliseconds(10));
        CollectResponses();
      }
    } catch (const FatalExit& exit) {
      EXPECT_FALSE(HasPower(victim)) << "a member exited: " << exit.message;
    }
    CollectResponses();
  }

  void EndProcess(size_t i) {
    env(i).PowerOff();
    try {
      cluster_.network.Deliver();  // A queued snapshot transfer refers to its sender's backend.
    } catch (const FatalExit&) {
    }
    cluster_.nodes[i]->server.reset();
  }

  void RestorePower(size_t i) {
    env(i).PowerOn({.files = random_->Uniform(8) == 0 ? Unsynced::kLost : Unsynced::kSectorsKept,
                    .names = random_->Uniform(2) == 0 ? Unsynced::kLost : Unsynced::kPrefixKept,
                    .seed = random_->Next()});
    ++coverage_.cuts;
    CountTornTail(env(i), &coverage_);
  }

  // Starts a member and cuts its power during the start or right after it.
  void CutDuringRecovery(size_t i) {
    ArmAnyCall(i, random_->Uniform(2) == 0 ? 20 : 70);
    try {
      const Status opened = cluster_.Open(i);
      ASSERT_TRUE(opened.ok() || !HasPower(i)) << "member " << i << " does not start: " << opened;
    } catch (const FatalExit& exit) {
      ASSERT_FALSE(HasPower(i)) << "member " << i << " exited: " << exit.message;
    }
    if (!HasPower(i)) ++coverage_.cuts_during_recovery;
    EndProcess(i);
    RestorePower(i);
  }

  void Restart(const std::vector<size_t>& victims) {
    for (const size_t i : victims) env(i).PowerOff();
    for (const size_t i : victims) EndProcess(i);
    for (const size_t i : victims) {
      if (random_->Uniform(6) == 0) {
        // Only the process died. The next one reads records that are not durable yet.
        env(i).PowerOnWithoutLoss();
        ++coverage_.cuts_after_kill;
        ASSERT_NO_FATAL_FAILURE(CutDuringRecovery(i));
      } else {
        RestorePower(i);
      }
      while (random_->Uniform(4) == 0) ASSERT_NO_FATAL_FAILURE(CutDuringRecovery(i));
    }
    for (const size_t i : victims) {
      const Status opened = cluster_.Open(i);
      ASSERT_TRUE(opened.ok()) << "member " << i << " does not start: " << opened;
    }
    ASSERT_TRUE(
        cluster_.StepUntil([this] { return cluster_.AllReady() && cluster_.leader() != kNobody; }));
    // A call to a member that died never completes. One to a survivor may still be referred to.
    CollectResponses();
    for (PendingPut& put : pending_) abandoned_.push_back(std::move(put.call));
    pending_.clear();
  }

  ClusterHarness cluster_;
  const std::unique_ptr<Random> random_;
  Coverage& coverage_;
  std::map<std::string, Write> acknowledged_;
  std::vector<PendingPut> pending_;
  std::vector<std::unique_ptr<TestCall>> abandoned_;
  int keys_ = 0;
};

// Repeats `cut` on one cluster after another until there have been `cuts` power cuts.
void RunPowerCuts(size_t members, int cuts, void (PowerCutRun::*cut)(), Coverage* coverage) {
  for (uint64_t seed = 1; coverage->cuts < cuts; ++seed) {
    PowerCutRun run(members, seed, coverage);
    ASSERT_NO_FATAL_FAILURE(run.Start());
    for (int round = 0; round < kRoundsPerDirectory; ++round) {
      SCOPED_TRACE(StrCat("seed ", seed, ", round ", round));
      try {
        ASSERT_NO_FATAL_FAILURE((run.*cut)());
        ASSERT_NO_FATAL_FAILURE(run.Verify());
      } catch (const FatalExit& exit) {
        FAIL() << "a member exited although it had power: " << exit.message;
      }
    }
  }
  std::cout << *coverage << "\n";
  EXPECT_GT(coverage->writes, static_cast<size_t>(cuts));
  EXPECT_GT(coverage->holes, cuts / 100);
  EXPECT_GT(coverage->cuts_during_recovery, cuts / 20);
}

TEST(PowerCutTest, SingleMember) {
  Coverage coverage;
  RunPowerCuts(1, e2e::Rounds(400), &PowerCutRun::CutOneMember, &coverage);
  EXPECT_GT(coverage.holes, coverage.cuts / 10);
  EXPECT_GT(coverage.cuts_after_kill, coverage.cuts / 50);
}

TEST(PowerCutTest, OneMemberOfThree) {
  Coverage coverage;
  RunPowerCuts(3, e2e::Rounds(250), &PowerCutRun::CutOneMember, &coverage);
}

TEST(PowerCutTest, AllMembersAtOnce) {
  Coverage coverage;
  RunPowerCuts(3, e2e::Rounds(400), &PowerCutRun::CutAllMembers, &coverage);
}

TEST(PowerCutTest, FollowerThatCatchesUp) {
  Coverage coverage;
  RunPowerCuts(3, e2e::Rounds(400), &PowerCutRun::CutFollowerThatCatchesUp, &coverage);
  EXPECT_GT(coverage.commits_after_hole, coverage.cuts / 40);
}

}  // namespace
}  // namespace kvorum::server
