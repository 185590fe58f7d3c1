// Fails each call that modifies the disk, in turn, while a member with the real RocksDB flushes,
// compacts, defragments or installs a snapshot. Every restart must serve all acknowledged writes.
//
// Each call has eight variants: EIO or ENOSPC, with or without its effect, and
//   - once: the member continues if it can, and then the power is cut. After ENOSPC it must
//     complete the operation, unless a sync of the WAL has failed.
//   - lasting: the backend stays unwritable and the member is stopped. It restarts without a power
//     cut, so it still sees unsynced data, and only then is the power cut.
// KVORUM_ALL_STEPS=1 runs all variants. Otherwise, consecutive calls take turns with them.

#include <gtest/gtest.h>

#include <functional>
#include <iostream>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/check.h"
#include "base/log/log.h"
#include "base/strings.h"
#include "tests/e2e/rounds.h"
#include "tests/server/io_error_trial.h"

namespace kvorum::server {
namespace {

using Trial = IoErrorTrial;

constexpr char kFirstStore[] = "/data/member/store-0";
constexpr char kManifestSync[] = "sync member/store-N/MANIFEST-N";
constexpr char kCurrentRename[] = "rename member/store-N/CURRENT";
constexpr char kTableWrite[] = "write member/store-N/N.sst";
constexpr char kTableDelete[] = "delete member/store-N/N.sst";
constexpr int kVariants = 8;

struct Phase {
  size_t members = 1;
  uint64_t snapshot_count = 10'000;
  std::function<void(Trial&)> prepare;
  std::function<void(Trial&)> run;   // Returns when the operation has succeeded.
  std::optional<DiskFault> earlier;  // If set, the sweep covers the recovery from this fault.
  std::set<std::string> must_fail;   // The test fails unless it injects faults into these calls.
};

DiskFault Variant(const DiskCall& call, int variant) {
  return {.call = call,
          .no_space = (variant & 1) != 0,
          .takes_effect = (variant & 2) != 0,
          .lasts = (variant & 4) != 0};
}

std::string Describe(const DiskFault& fault) {
  return StrCat(fault.call.name, " #", fault.call.nth, fault.no_space ? ": ENOSPC" : ": EIO",
                fault.takes_effect ? ", with effect" : ", without effect",
                fault.lasts ? ", lasting" : ", once");
}

bool MayExit(const DiskFault& fault) {
  if (!fault.no_space || fault.call.name.starts_with("sync member/wal")) return true;
  // The WAL retries a rename on a full disk, which POSIX guarantees to have had no effect.
  return fault.takes_effect && fault.call.name.starts_with("rename member/wal");
}

void Prepare(const Phase& phase, Trial& trial) {
  trial.StartOthers();
  if (phase.members > 1) trial.AwaitReady();  // The victim must not be the leader.
  trial.OpenVictim();
  trial.AwaitReady();
  phase.prepare(trial);
  WaitForRocksDbJobs();
}

std::vector<DiskCall> RecordCalls(const Phase& phase) {
  Trial trial(phase.members, phase.snapshot_count);
  Prepare(phase, trial);
  trial.disk().Arm(std::nullopt, phase.earlier);
  phase.run(trial);
  WaitForRocksDbJobs();
  return trial.disk().Disarm();
}

// Runs the phase as far as the fault allows.
void RunWithFault(const Phase& phase, const DiskFault& fault, Trial& trial) {
  trial.disk().Arm(fault, phase.earlier);
  try {
    trial.HaltAtFault(fault.lasts || !fault.no_space);
    try {
      phase.run(trial);
      if (!trial.disk().injected()) WaitForRocksDbJobs();
    } catch (const Trial::Halt&) {  // NOLINT(bugprone-empty-catch): the phase just ends.
    }
    trial.HaltAtFault(false);
    if (fault.lasts) return trial.StopVictim();
    trial.Retry("a write after the fault", [&] { return trial.Put(); });
  } catch (const Trial::Exit& exit) {
    trial.HaltAtFault(false);
    if (!MayExit(fault)) throw Trial::Failure{"a full disk made the member exit: " + exit.message};
  }
}

// Returns true if the member made the call that `fault` names.
bool RunTrial(const Phase& phase, const DiskFault& fault, uint64_t seed) {
  Trial trial(phase.members, phase.snapshot_count);
  try {
    Prepare(phase, trial);
    RunWithFault(phase, fault, trial);
    if (fault.lasts) {
      trial.KillVictim();
      trial.disk().Disarm();
      trial.RestartAndVerify();
    }
    trial.CutPower({.files = Unsynced::kSectorsKept, .names = Unsynced::kPrefixKept, .seed = seed});
    trial.disk().Disarm();
    trial.RestartAndVerify();
  } catch (const Trial::Failure& failure) {
    ADD_FAILURE() << Describe(fault) << ": " << failure.message;
  } catch (const Trial::Exit& exit) {
    ADD_FAILURE() << Describe(fault) << ": the member exits: " << exit.message;
  }
  return trial.disk().injected();
}

void Sweep(const Phase& phase) {
  ASSERT_OK(log::Configure({.level = log::Level::kFatal}));
  const std::vector<DiskCall> calls = RecordCalls(phase);
  std::set<std::string> failed;
  int trials = 0;
  int injected = 0;
  for (size_t i = 0; i < calls.size(); ++i) {
    for (int variant = 0; variant < kVariants; ++variant) {
      const DiskFault fault = Variant(calls[i], variant);
      // These are the variants after which RocksDB deletes files that the MANIFEST names.
      const bool always = fault.call.name == kManifestSync && fault.takes_effect && fault.lasts;
      if (!e2e::RunsAllSteps() && !always && std::cmp_not_equal(i % kVariants, variant)) continue;
      if (!RunTrial(phase, fault, static_cast<uint64_t>(++trials))) continue;
      ++injected;
      failed.insert(fault.call.name);
    }
  }
  std::cout << calls.size() << " calls, " << trials << " trials, " << injected << " faults\n";
  for (const std::string& name : phase.must_fail) EXPECT_TRUE(failed.contains(name)) << name;
  // The number of some calls, such as writes of the commit index, depends on timing.
  EXPECT_GT(injected, trials / 2);
}

// Writes until `done` returns true, because only a write resumes RocksDB after a full disk.
void WriteUntil(Trial& trial, const std::function<bool()>& done) {
  trial.Retry("the operation", [&] {
    if (trial.StepUntil(done, 110)) return true;
    trial.Put();
    return false;
  });
}

// Flushes `live` keys and `dead` superseded revisions of the same size.
void WriteHistory(Trial& trial, int live, int dead) {
  for (int i = 0; i < live; ++i) trial.Put();
  const std::string value(500, 'v');
  for (int i = 0; i <= dead; ++i) trial.Propose(MemberHarness::PutRequest("hot", value));
  CHECK_OK(trial.backend().Flush());
}

void Compact(Trial& trial) {
  etcdserverpb::InternalRaftRequest request;
  request.mutable_compaction()->set_revision(trial.victim().revision().value());
  trial.Retry("the request", [&] {
    const Error error = trial.Propose(request);
    return error == Error::kOk || error == Error::kCompacted;
  });
  trial.Retry("the compaction", [&] { return trial.Maintain(&Server::WaitCompacted); });
}

// A Raft snapshot flushes the memtable. The large write also starts a new WAL segment.
Phase FlushPhase() {
  static constexpr uint64_t kEntries = 8;
  return {.snapshot_count = kEntries,
          .prepare =
              [](Trial& trial) {
                while (trial.victim().status().raft_applied_index < Index(kEntries)) trial.Put();
              },
          .run =
              [](Trial& trial) {
                trial.Put(Trial::kSegmentBytes);
                WriteUntil(trial, [&] { return trial.CountFiles("/data/member/snap", "-") > 0; });
              },
          .must_fail = {kTableWrite, kManifestSync, "rename member/snap/N-N.snap",
                        "rename member/wal/N-N.wal"}};
}

// With so few dead revisions, the compaction leaves the rewrite to the defragmentation.
Phase DefragmentationPhase() {
  return {.prepare =
              [](Trial& trial) {
                WriteHistory(trial, /*live=*/12, /*dead=*/1);
                Compact(trial);
              },
          .run =
              [](Trial& trial) {
                trial.Retry("the defragmentation", [&] {
                  if (trial.Maintain(&Server::Defragment)) return true;
                  // FaultEnv's failed directory sync would also drop the files of a concurrent job.
                  // Stepping first lets a trial that halts at its fault skip RocksDB's pause.
                  trial.StepUntil([] { return false; }, 100);
                  WaitForRocksDbJobs();
                  return false;
                });
              },
          .must_fail = {kTableWrite, kManifestSync, kTableDelete}};
}

DiskFault PersistedManifestSync() {
  return {.call = {.name = kManifestSync}, .no_space = true, .takes_effect = true};
}

TEST(IoErrorSweepTest, Flush) { Sweep(FlushPhase()); }

TEST(IoErrorSweepTest, KeyValueCompaction) {
  Sweep({.prepare = [](Trial& trial) { WriteHistory(trial, /*live=*/3, /*dead=*/10); },
         .run = Compact,
         .must_fail = {kTableWrite, kManifestSync, kTableDelete}});
}

TEST(IoErrorSweepTest, RocksDbCompaction) {
  static constexpr int kTrigger = 8;  // The number of level-0 files that starts a compaction.
  Sweep({.prepare =
             [](Trial& trial) {
               while (trial.CountFiles(kFirstStore, ".sst") < kTrigger - 1) {
                 trial.Put();
                 CHECK_OK(trial.backend().Flush());
               }
               trial.Put();
             },
         .run =
             [](Trial& trial) {
               trial.backend().RequestFlush().IgnoreError();
               WriteUntil(trial, [&] { return trial.CountFiles(kFirstStore, ".sst") < 5; });
             },
         .must_fail = {kTableWrite, kManifestSync, kTableDelete}});
}

TEST(IoErrorSweepTest, Defragmentation) { Sweep(DefragmentationPhase()); }

TEST(IoErrorSweepTest, NewManifestAfterAFailedDefragmentation) {
  Phase phase = DefragmentationPhase();
  phase.earlier = PersistedManifestSync();
  phase.must_fail.insert(kCurrentRename);
  Sweep(phase);
}

TEST(IoErrorSweepTest, NewManifestAfterAFailedFlush) {
  // Each trial waits for RocksDB's pause after the first fault.
  if (!e2e::RunsAllSteps()) GTEST_SKIP() << "runs with KVORUM_ALL_STEPS=1";
  Phase phase = FlushPhase();
  phase.earlier = PersistedManifestSync();
  phase.must_fail = {kTableWrite, kManifestSync, kCurrentRename};
  Sweep(phase);
}

TEST(IoErrorSweepTest, SnapshotInstall) {
  Sweep({.members = 3,
         .snapshot_count = 8,
         .prepare =
             [](Trial& trial) {
               trial.Put();
               trial.StopVictim();
               for (int i = 0; i < 24; ++i) trial.Put();
               trial.OpenVictim();
             },
         .run =
             [](Trial& trial) {
               trial.AwaitReady();
               // A failed deletion leaves the old backend to the next start.
               trial.StepUntil([&] { return trial.CountFiles("/data/member", "store-") == 1; }, 50);
             },
         .must_fail = {"sync member/snap/tmpN", "rename member/snap/N.snap.db", kTableWrite,
                       kManifestSync, kCurrentRename, "rename member/STORE", kTableDelete,
                       "delete member/snap/N.snap.db"}});
}

}  // namespace
}  // namespace kvorum::server
