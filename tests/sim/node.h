#pragma once
// Node is one host of a simulated cluster: a disk, and a member that is restarted whenever it ends,
// as by a service manager. The member is the production EtcdServer, started and stopped as main.cc
// does it.
//
// A member may exit or refuse to start only for a reason that a fault has given it: an I/O error,
// and at startup also a corrupt file that it names, a full disk or unreachable peers. Anything else
// fails the run.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "features/join/options.h"
#include "server/config.h"
#include "server/member.h"
#include "tests/sim/check/observer.h"
#include "tests/sim/cluster.h"
#include "tests/sim/corruption.h"
#include "tests/sim/disk.h"
#include "tests/sim/member_probe.h"
#include "tests/sim/network.h"
#include "tests/sim/settings.h"

namespace kvorum {
class UpgradeGuard;
}  // namespace kvorum
namespace kvorum::backup {
struct BackupStatus;
struct Target;
class Service;
}  // namespace kvorum::backup
namespace kvorum::join {
class Service;
struct DrainState;
}  // namespace kvorum::join
namespace kvorum::server {
class EtcdServer;
}  // namespace kvorum::server

namespace kvorum::sim {

class RemovalChecker;

class Node {
 public:
  // All pointers must outlive the node.
  struct Deps {
    SeededScheduler* scheduler = nullptr;
    const Settings* settings = nullptr;
    Network* network = nullptr;
    Observer* observer = nullptr;
    const std::vector<Cluster::Listener*>* listeners = nullptr;
    // Called in the member's task, which must not be interrupted there.
    std::function<void(Node&, Milestone)> on_milestone;
  };
  // Provides and observes the member's continuous backup.
  class Backup {
   public:
    virtual ~Backup() = default;
    // Returns the target for one run of the member.
    virtual const backup::Target* OnStart(Node& node) = 0;
    // Returns the clock for that run, which is based on `clock`.
    virtual Clock* ClockFor(Node& node, Clock* clock) = 0;
    virtual void OnLogLine(Node& node, std::string_view msg) = 0;
  };
  enum class Ending { kExit, kPowerLoss };

  Node(size_t number, Deps deps);
  ~Node();

  // ---- Lifecycle ----

  // Sets the flags of the same names, which matter only until the member has a WAL.
  void SetInitialCluster(std::string initial_cluster, std::string state);
  // `backup` must outlive the node.
  void SetBackup(Backup* backup) { backup_ = backup; }
  // Starts the member, and keeps restarting it until Retire. Later calls do nothing.
  void Enable();
  // Ends the restarts, because the member has been removed from the cluster.
  void Retire() { retired_ = true; }

  // ---- Faults. They do nothing while the member is down. ----

  // Does not return if a task of the member calls it.
  void Crash(Ending ending);
  // Shuts the member down as SIGTERM does.
  void Terminate();
  void Pause(Duration time);
  void PauseThread(const char* name, Duration time);
  // Corrupts a file before the next start. It is restored once the member has rejected it.
  void CorruptAtNextStart(bool corrupt) { corrupt_at_start_ = corrupt; }

  // ---- Faults of the volume. They cut the power first if the member is up. ----

  void Wipe();
  // While its volume is detached, the node has a new, empty data directory.
  void SetVolumeAttached(bool attached);

  // ---- Drains ----

  // Sends one drain request to this node. `done` does not run if the member is down or crashes.
  void RequestDrain(MemberId id, const std::function<void(join::DrainState)>& done);
  // Allows the member to be removed permanently. The node retires when it learns of that.
  void ExpectDrain() { expects_drain_ = true; }
  bool expects_drain() const { return expects_drain_; }

  // ---- For Procedures ----

  struct Overrides {
    // If set, the member runs its UpgradeGuard with this value of --expect-rollback.
    std::optional<bool> expect_rollback;
    // If not empty, the next start must be refused with this text. The node is then held.
    std::string required_refusal;
    int64_t crashing_starts = 0;  // This many starts get a crash point on the disk.
    bool may_diverge = false;     // True if a peer has another history.
  };
  Overrides& overrides() { return overrides_; }
  // Changes apply to the next start.
  server::Config& config() { return config_; }
  // A held node is not restarted until its release.
  void Hold() { held_ = true; }
  void Release();
  bool held() const { return held_; }
  // Reports no further event to the observer.
  void DetachObserver();
  // Returns the member's state as a bbolt file. Blocks. REQUIRES: the member keeps serving.
  std::string SaveSnapshot();

  // ---- Events in the member's tasks ----

  // Reports the member's state to the observer and the probe.
  void Inspect();
  void OnLogLine(std::string_view msg);
  [[noreturn]] void OnFatal(std::string_view msg);

  // ---- State ----

  size_t number() const { return number_; }
  const std::string& name() const { return config_.name; }
  Disk& disk() { return disk_; }
  bool enabled() const { return enabled_; }
  bool retired() const { return retired_; }
  // Returns null while the member is down.
  const Process* process() const { return process_; }
  bool serving() const { return serving_; }
  // Returns true from Terminate until the process has exited.
  bool stopping() const { return stopping_; }
  bool has_started_raft() const { return has_started_raft_; }
  bool paused() const { return scheduler_.Now() < paused_until_; }
  // Returns true if --initial-cluster names `other`.
  bool Lists(const Node& other) const;
  bool HasWal();
  // Returns true if no WAL segment has been purged and no file is corrupt.
  bool HasWholeWal();
  // These return empty values unless the member has opened its data directory.
  MemberId member_id() const;
  bool leads() const;
  Term term() const;
  Index applied() const;
  // Returns true if the member has applied entries that it has not synced.
  bool has_gap() const;
  Revision revision() const;
  std::shared_ptr<const backup::BackupStatus> backup_status() const;
  std::vector<server::MemberInfo> Members() const;
  bool HasRemoved(MemberId id) const;
  // Returns the state as one line, for failure reports.
  std::string Describe() const;

 private:
  void Start();
  void RunMember(server::Peers* peers);
  void ArmCrashDuringStart();
  void OnOpened();
  void OnRemoved();
  void OnStaysOut();
  void RemoveDurably(const std::string& dir);
  void OnRefusedToStart(const Status& error);
  void End(Ending ending, std::string_view reason);
  void ReportSurvivingWal();
  void AfterEnd(bool was_serving);
  void OnSent(const raft::Message& message);
  void ReportRaftState(const raft::BasicStatus& status);

  const size_t number_;
  Deps deps_;
  SeededScheduler& scheduler_;
  Draw draw_;
  server::Config config_;
  Disk disk_;
  const int64_t drift_ppm_;
  Backup* backup_ = nullptr;
  bool enabled_ = false;
  bool retired_ = false;
  bool held_ = false;
  bool expects_drain_ = false;
  bool start_is_due_ = false;  // True if only `held_` prevents a start.
  Overrides overrides_;
  bool corrupt_at_start_ = false;
  std::optional<FileDamage> damage_;
  bool damage_reported_ = false;  // True if the member has ended because of `damage_`.
  bool blocked_by_copy_ = false;  // True if an earlier damaged copy has stopped the member.
  Index applied_at_stop_;  // Set during a clean stop, after which the WAL must have this entry.
  bool has_started_raft_ = false;
  uint64_t volumes_lost_ = 0;
  std::string last_ending_;

  // These describe the current run of the member. The server is leaked when it ends, because a
  // crash runs no destructors.
  Process* process_ = nullptr;
  server::EtcdServer* server_ = nullptr;
  const backup::Service* backup_service_ = nullptr;  // Owned by `server_`. May be null.
  UpgradeGuard* upgrade_guard_ = nullptr;            // The same.
  join::Service* join_service_ = nullptr;            // The same.
  RemovalChecker* removal_checker_ = nullptr;        // The same.
  join::Options join_options_;
  std::optional<MemberProbe> probe_;
  Duration paused_until_{0};
  bool serving_ = false;
  bool stopping_ = false;
  bool was_removed_ = false;
};

}  // namespace kvorum::sim
