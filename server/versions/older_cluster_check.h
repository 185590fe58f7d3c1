#pragma once
// OlderClusterCheck decides whether a member that was added to a cluster of older etcd releases may
// stay. The peer protocol shows neither v2 data nor users, so the member first receives the
// cluster's state. It proposes nothing until the check has passed, and exits with the remedy if
//
//   - the cluster has v2 keys, users or roles, which kvorum would lose;
//   - ordinary requests could make kvorum diverge from a member (ForeseeDifference); or
//   - it has already diverged while it replayed the Raft log.
//
// The evidence is only in memory, and a restarted member does not replay all entries. The file
// member/REFUSED therefore exists from the first suspicious entry until the check passes. A member
// that finds a refusal in it exits again. After an interrupted check, it exits at cluster version
// 3.5, and otherwise compares its keys with the peers'.
//
// Step runs on the maintenance stage. The other methods are thread-safe.

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "base/clock.h"
#include "base/files/env.h"
#include "server/apply/older_entries.h"
#include "server/auth/auth_store.h"
#include "server/corruption/corruption_checks.h"
#include "server/datadir/state_file.h"
#include "server/stages/job_stage.h"
#include "server/versions/version_monitor.h"

namespace kvorum::server {

class OlderClusterCheck final : public Job {
 public:
  static constexpr Duration kInterval = std::chrono::milliseconds(10);

  // All pointers must outlive this.
  struct Deps {
    bool joins = false;  // If false, or if the member has published before, the check passes.
    Env* env = nullptr;
    std::string member_dir;
    VersionMonitor::Deps members;
    const AuthStore* auth = nullptr;
    const OlderEntries* entries = nullptr;
    CorruptionChecks* corruption = nullptr;
  };
  explicit OlderClusterCheck(Deps deps);

  TimePoint Step(TimePoint now) override;

  bool passed() const { return passed_.load(); }
  // Reports that this member's keys differ from a peer's. Returns true if the member will exit for
  // that reason, and false if the check has already passed.
  bool OnHashMismatch();

 private:
  enum class Read { kNone, kPending, kDone };

  bool HasCaughtUp();
  void CheckReleases(const MemberVersions& versions);
  // Returns true once the hashes were compared, if an entry made that necessary.
  bool HasComparedHashes();
  void Mark(const std::string& reason);
  [[noreturn]] void Refuse(const std::string& reason);
  TimePoint Pass();

  const Deps deps_;
  StateFile marker_;
  std::atomic<bool> passed_;
  std::atomic<bool> mismatch_ = false;
  // Shared with the callback of the read, which may outlive this.
  const std::shared_ptr<std::atomic<Read>> read_ = std::make_shared<std::atomic<Read>>(Read::kNone);

  // Used only by Step.
  bool started_ = false;
  bool marked_ = false;
  bool releases_checked_ = false;
  VersionQuery versions_;
  std::optional<uint64_t> awaited_comparisons_;
};

}  // namespace kvorum::server
