#pragma once
// One trial of the I/O error sweep: a cluster in which one member, the victim, has a FailingDisk.
// The trial remembers the acknowledged writes, and checks them after restarts.

#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/strings.h"
#include "base/threads/notification.h"
#include "server/fatal.h"
#include "tests/server/cluster_harness.h"
#include "tests/server/failing_disk.h"

namespace kvorum::server {

class IoErrorTrial {
 public:
  static constexpr uint64_t kSegmentBytes = 64 << 10;

  // Thrown where the process would exit.
  struct Exit {
    std::string message;
  };
  // Thrown to end a phase that cannot complete, because the disk does not recover.
  struct Halt {};
  // Thrown when the member breaks a guarantee.
  struct Failure {
    std::string message;
  };

  IoErrorTrial(size_t members, uint64_t snapshot_count)
      : cluster_(members), victim_(members - 1), disk_(&files()) {
    SetFatalHandlerForTest([](std::string_view message) { throw Exit{std::string(message)}; });
    cluster_.Configure([snapshot_count](Config* config) {
      config->snapshot_count = snapshot_count;
      config->snapshot_catchup_entries = 2;
      config->log_bounds.segment_bytes = kSegmentBytes;
    });
  }
  ~IoErrorTrial() {
    for (auto& node : cluster_.nodes) node->server.reset();
    SetFatalHandlerForTest({});
  }

  FailingDisk& disk() { return disk_; }
  EtcdServer& victim() { return cluster_.at(victim_); }
  mvcc::Backend& backend() { return victim().state().store()->backend(); }

  // Returns the number of the victim's files in `dir` whose name contains `part`.
  int CountFiles(const std::string& dir, std::string_view part) {
    int count = 0;
    for (const std::string& name : files().List(dir).value_or(std::vector<std::string>())) {
      if (name.find(part) != name.npos) ++count;
    }
    return count;
  }

  // ---- Lifecycle ----

  void StartOthers() {
    for (size_t i = 0; i < victim_; ++i) Require(cluster_.Open(i), "a member does not start");
  }
  void OpenVictim() {
    ClusterHarness::Node& node = *cluster_.nodes[victim_];
    node.peers = cluster_.network.NewPeers({ClusterHarness::UrlOf(victim_)});
    const Dependencies deps{.env = &disk_,
                            .clock = &cluster_.clock,
                            .new_random = [this] { return NewSeededRandom(++seed_); },
                            .peers = node.peers.get()};
    auto opened = EtcdServer::OpenStepped(node.config, deps);
    Require(opened.status(), "the member does not start");
    node.server = *std::move(opened);
    node.server->StartPeers();
  }
  void AwaitReady() {
    Await("the members to be ready", [this] { return cluster_.AllReady(); });
  }
  void StopVictim() { cluster_.Stop(victim_); }
  // Closes RocksDB, which lets it finish its deletions. Nothing is synced or lost.
  void KillVictim() {
    cluster_.nodes[victim_]->server.reset();
    files().KillProcess();
  }
  void CutPower(const CrashOptions& options) { cluster_.Crash(victim_, options); }

  // Makes Await throw Halt once the fault has been injected.
  void HaltAtFault(bool halt) { halts_ = halt; }
  // Steps until `done` returns true, or for about `rounds` * 50 ms of simulated time.
  bool StepUntil(const std::function<bool()>& done, int rounds) {
    for (int round = 0; round < rounds; ++round) {
      while (cluster_.Step()) {
      }
      if (halts_ && disk_.injected()) throw Halt();
      if (done()) return true;
      cluster_.clock.Advance(std::chrono::milliseconds(50));
      // RocksDB pauses for a second of real time after a failed job, and WaitForRocksDbJobs would
      // wait for that pause even if the trial ends at the fault.
      if (round >= kQuickRounds || victim_ == 0) Notification().WaitFor(PauseAfter(round));
    }
    return false;
  }
  void Await(std::string_view what, const std::function<bool()>& done) {
    if (!StepUntil(done, 12'000)) throw Failure{StrCat("timed out waiting for ", what)};
  }
  // Calls `attempt` until it returns true.
  void Retry(std::string_view what, const std::function<bool()>& attempt) {
    for (int i = 0; i < 1000; ++i) {
      if (attempt()) return;
      StepUntil([] { return false; }, 20);
    }
    throw Failure{StrCat("the member never completed ", what)};
  }

  // ---- Requests ----

  Error Propose(etcdserverpb::InternalRaftRequest request) {
    Await("a leader", [this] { return cluster_.leader() != kNobody; });
    TestCall& call = *calls_.emplace_back(std::make_unique<TestCall>());
    cluster_.at(cluster_.leader())
        .Propose(std::make_unique<etcdserverpb::InternalRaftRequest>(std::move(request)),
                 TimePoint::max(), &call);
    Await("a response", [&] { return call.done(); });
    return call.error;
  }
  // Writes a new key. Returns true if the write was acknowledged.
  bool Put(size_t bytes = 500) {
    std::string key = StrCat("key-", calls_.size());
    std::string value = key + std::string(bytes, 'v');
    if (Propose(MemberHarness::PutRequest(key, value)) != Error::kOk) return false;
    acknowledged_.emplace(std::move(key), std::move(value));
    return true;
  }
  // Returns true if the maintenance operation that `start` begins has succeeded.
  bool Maintain(void (Server::*start)(Waiter*)) {
    TestWait& wait = *waits_.emplace_back(std::make_unique<TestWait>());
    (victim().*start)(&wait);
    Await("a maintenance operation", [&] { return wait.done(); });
    return wait.error == Error::kOk;
  }

  // Starts the victim, and checks that it serves every acknowledged write and accepts another.
  void RestartAndVerify() {
    OpenVictim();
    AwaitReady();
    for (const auto& [key, value] : acknowledged_) {
      etcdserverpb::RangeRequest request;
      request.set_key(key);
      RangeResult result;
      etcdserverpb::RangeResponse response;
      if (victim().Range(request, &result) == Error::kOk) FillRangeResponse(result, &response);
      if (response.kvs_size() != 1 || response.kvs(0).value() != value) {
        throw Failure{StrCat("the acknowledged write of ", key, " is lost")};
      }
    }
    // The value spans pages, so that syncing it cannot repair earlier ones by accident.
    Retry("a write after the restart", [this] { return Put(2 * File::kBlockBytes); });
  }

 private:
  static constexpr int kQuickRounds = 100;  // Enough for an election.

  static Duration PauseAfter(int round) {
    return round < kQuickRounds ? std::chrono::microseconds(500) : std::chrono::microseconds(5000);
  }
  static void Require(const Status& status, std::string_view otherwise) {
    if (!status.ok()) throw Failure{StrCat(otherwise, ": ", status.ToString())};
  }
  FaultEnv& files() { return cluster_.nodes[victim_]->env; }

  // A member resumes its pending requests when it is destroyed.
  std::vector<std::unique_ptr<TestCall>> calls_;
  std::vector<std::unique_ptr<TestWait>> waits_;
  ClusterHarness cluster_;
  const size_t victim_;
  FailingDisk disk_;
  std::map<std::string, std::string> acknowledged_;
  uint64_t seed_ = 0;
  bool halts_ = false;
};

}  // namespace kvorum::server
