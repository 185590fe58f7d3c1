#pragma once
// QuorumRecovery executes `kvorumutl recover-quorum`; see docs/design/quorum-loss.md.
//
// Confirm runs beside the member. The process then stops the member, and calls Execute on a new
// object with a new transport, before it opens the member again. The route on the peer port only
// reports the member's position.

#include <functional>
#include <future>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "features/recovery/backup_witness.h"
#include "features/recovery/comparison.h"
#include "server/datadir/local_request.h"
#include "server/extension/host.h"
#include "server/peer/transport/transport.h"

namespace kvorum::recovery {

struct ConfirmedRecovery {
  std::shared_ptr<server::LocalRequest> request;
  Comparison members;
  server::RecoveryEvidence evidence;
  std::optional<BackupQuery> query;    // Empty unless the backup is being compared.
  std::vector<std::string> losses;     // The lines that the operator has seen.
  std::vector<std::string> peer_urls;  // Empty unless the recorded ones are outdated.
};

class QuorumRecovery {
 public:
  // Mounts the route. `peers` must outlive this object, and must not serve yet.
  QuorumRecovery(server::peer::Transport* peers, BackupWitness backup);

  // Call it immediately before the member starts.
  void Attach(const server::ExtensionHost& host);
  // Compares the survivors, and asks the operator. It changes nothing, and finishes the request
  // unless it returns a value. REQUIRES: the member is running.
  std::optional<ConfirmedRecovery> Confirm(const std::shared_ptr<server::LocalRequest>& request);
  // Rewrites the data directory. `before_commit` runs once the operator can no longer cancel.
  // REQUIRES: the directory is locked, and the member is not open.
  Status Execute(const ConfirmedRecovery& confirmed, const server::Config& config,
                 const server::Dependencies& deps, const std::function<Status()>& before_commit);

 private:
  struct Route;

  // Fills in `run`, which has only its request.
  Status Discuss(ConfirmedRecovery* run);
  // Returns the members, with the position of only the local one.
  StatusOr<Comparison> ReadLocalState(server::SurvivorLog* log);
  StatusOr<Position> Query(const std::string& url, ClusterId cluster, Duration timeout);
  // Updates the positions and the evidence from them, and returns the verdict of Judge.
  Status Compare(const server::Config& config, ConfirmedRecovery* run);
  // Repeats all comparisons, and that of the backup no earlier than `observe_until`.
  Status CompareAgain(const server::Config& config, TimePoint observe_until,
                      ConfirmedRecovery* run);
  // Lists the backup at the given time, if it is being compared.
  std::future<StatusOr<server::BackupListing>> ListBackup(const ConfirmedRecovery& run,
                                                          TimePoint when) const;

  server::peer::Transport& peers_;
  const BackupWitness backup_;
  const std::shared_ptr<Route> route_;
  std::optional<server::ExtensionHost> host_;
};

}  // namespace kvorum::recovery
