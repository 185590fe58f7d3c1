#pragma once
// UpgradeGuard prepares a member for an installer that reverts a failed upgrade.
//
// With --expect-rollback, every start and every stop leaves the evidence by which a later start
// detects an older copy of member/, until the member has run for kUpgradeProbation
// (server/takeover/stale_copy.h). The member's data does not depend on the evidence, and a member
// on a full disk must start in order to free space. A failed write is therefore reported and
// retried. Without that flag, the guard only removes the evidence that earlier runs have left.
//
// kubeadm 1.33 to 1.37 need no evidence, because their rollback leaves member/ alone. They need
// only a cluster version at which the old image can start.

#include <chrono>
#include <optional>
#include <string>

#include "server/etcdserver/etcd_server.h"
#include "server/extension/extension.h"
#include "server/takeover/stale_copy.h"

namespace kvorum {

class UpgradeGuard final : public server::Extension {
 public:
  static constexpr Duration kCheckInterval = std::chrono::seconds(5);

  struct Options {
    bool expect_rollback = false;
    bool delay_version_upgrade = false;
  };
  // Records the start of `member`, which then owns the guard. Call it before the member starts.
  static UpgradeGuard& Attach(server::EtcdServer& member, const Options& options);

  UpgradeGuard(server::EtcdServer& member, const Options& options);

  // Call it after the member has stopped, unless it was removed from its cluster.
  void RecordStop();

  void CollectMetrics(metrics::Samples* samples) const override;

 private:
  server::MemberStart CurrentRun() const;
  // Updates the evidence, and returns the time of the next update.
  TimePoint Update(TimePoint now);
  Status RecordStart(TimePoint now);
  TimePoint EndProbation(TimePoint now);
  void Report(const Status& status);

  server::EtcdServer& member_;
  const Options options_;
  Env& env_;
  server::Conditions& conditions_;
  const server::DataPaths paths_;
  const server::MemberStart start_;

  // Only Update uses this. It is empty until the start is recorded, and TimePoint::max() if no
  // evidence is left to remove.
  std::optional<TimePoint> probation_end_;
};

// Returns FailedPrecondition if this start would bootstrap a cluster beside the evidence of an
// earlier member, as it would between an installer's deletion of member/ and its copy. Only reads.
Status CheckNoRollbackInProgress(const server::Config& config, Env& env);

}  // namespace kvorum
