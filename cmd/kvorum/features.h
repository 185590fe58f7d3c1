#pragma once
// Features is the only place that constructs the features of the server, and connects them to the
// member, to its ports and to each other. main calls its methods in the order in which they are
// declared.

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "cmd/kvorum/flags/flags.h"
#include "features/backup/target.h"
#include "features/health/diagnostics_service.h"
#include "features/join/protocol/transport_port.h"
#include "features/prefix_quota/prefix_quotas.h"
#include "features/recovery/quorum_recovery.h"
#include "features/relay/relay.h"
#include "server/datadir/local_request.h"
#include "server/etcdserver/etcd_server.h"

namespace kvorum {

namespace audit {
class AuditLog;
}
namespace join {
class Service;
}
class UpgradeGuard;

// Checks the features' settings as a start would, without writing files or using the network.
Status CheckFeatureSettings(const server::Config& config, const flags::Outcome& flags);

// Returns true if the program must start again when its member has stopped because of its removal.
// With --force-new-cluster, that start would split the member off as a cluster of its own.
inline bool RestartsAfterRemoval(const flags::Outcome& flags) {
  return flags.join.replaces_dead_members() && !flags.config->force_new_cluster;
}
// Returns true if the start has ended because an operator has removed the member.
bool IsFinalRemoval(const Status& status);

class Features {
 public:
  // Mounts the routes of the peer port, which must not serve yet. `flags` and `peers` must outlive
  // this object, and this object must outlive the member and its front end.
  Features(const flags::Outcome& flags, server::peer::Transport* peers,
           health::CertificateSource certificates);

  // Checks the settings and opens the backup's target. It writes no member data.
  Status Prepare(const server::Config& config);
  // Executes a recovery that was confirmed during the member's previous run in this process.
  Status Recover(const recovery::ConfirmedRecovery& confirmed, const server::Config& config,
                 const server::Dependencies& deps);
  // Opens the member and attaches the features. If --auto-join has to wait, it calls
  // `release_ports`, and serves the client URLs itself until it returns.
  StatusOr<std::unique_ptr<server::EtcdServer>> OpenMember(
      const server::Config& config, const server::Dependencies& deps,
      const std::function<void()>& release_ports);
  // Serves `kvorumutl recover-quorum` while the result lives. The member must start next.
  std::unique_ptr<server::LocalRequestListener> ListenForRecovery(
      const std::function<void(recovery::ConfirmedRecovery)>& on_confirmed);
  // The value of FrontEndOptions::extend.
  void Register(api::Registry& registry);
  // These follow FrontEnd::Start and precede FrontEnd::Shutdown. OnStopSignal blocks while
  // --auto-join-replace-after delays the stop.
  void OnServing();
  void OnStopSignal();
  void OnStopping() { relay_.Stop(); }
  // One of these is called after the member has stopped: OnRemoved if the cluster has removed it.
  // If RestartsAfterRemoval, the next start then finds out whether the member may join again.
  void OnStopped();
  Status OnRemoved(const server::Config& config, Env& env);

 private:
  StatusOr<std::unique_ptr<server::EtcdServer>> JoinCluster(
      const server::Config& config, const server::Dependencies& deps,
      const std::function<void()>& release_ports);
  Status Attach(const server::ExtensionHost& host);

  const flags::Outcome& flags_;
  const health::CertificateSource certificates_;
  relay::Relay relay_;
  recovery::QuorumRecovery recovery_;
  std::optional<join::TransportPort> join_port_;   // Empty without --auto-join.
  std::unique_ptr<backup::Target> backup_target_;  // Null without --backup-url.
  // The request that has created this member from the backup, until the member serves.
  std::shared_ptr<server::LocalRequest> backup_recovery_;
  bool recovered_from_backup_ = false;

  // Set by OpenMember. The pointers are null without their flags.
  std::optional<server::ExtensionHost> host_;
  UpgradeGuard* upgrade_guard_ = nullptr;  // It needs no flag.
  join::Service* join_service_ = nullptr;
  audit::AuditLog* audit_log_ = nullptr;
  prefix_quota::PrefixQuotas* prefix_quotas_ = nullptr;
};

}  // namespace kvorum
