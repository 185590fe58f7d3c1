#pragma once
// QuorumRecovery executes `kvorumutl recover-quorum`; see docs/design/quorum-loss.md.
//
// Confirm runs beside the member. The process then stops the member, and calls Execute on a new
// object with a new transport, before it opens the member again. The route on the peer port only
// reports the member's position.

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "features/recovery/comparison.h"
#include "server/datadir/local_request.h"
#include "server/extension/host.h"
#include "server/peer/transport.h"

namespace kvorum::recovery {

struct ConfirmedRecovery {
  std::shared_ptr<server::LocalRequest> request;
  Comparison members;
  std::vector<std::string> peer_urls;  // Empty unless the recorded ones are outdated.
};

class QuorumRecovery {
 public:
  // Mounts the route. `peers` must outlive this object, and must not serve yet.
  explicit QuorumRecovery(server::peer::Transport* peers);

  // Call it immediately before the member starts.
  void Attach(const server::ExtensionHost& host);
  // Compares the survivors, and asks the operator. It changes nothing, and finishes the request
  // unless it returns a value. REQUIRES: the member is running.
  std::optional<ConfirmedRecovery> Confirm(const std::shared_ptr<server::LocalRequest>& request);
  // Rewrites the data directory. `before_commit` is the last step that can cancel the recovery.
  // REQUIRES: the directory is locked, and the member is not open.
  Status Execute(const ConfirmedRecovery& confirmed, const server::Config& config,
                 const server::Dependencies& deps, const std::function<Status()>& before_commit);

 private:
  struct Route;

  StatusOr<Comparison> Discuss(server::LocalRequest& request);
  // Returns the members, with the position of only the local one.
  StatusOr<Comparison> ReadLocalState();
  StatusOr<Position> Query(const std::string& url, ClusterId cluster, Duration timeout);
  // Updates the positions, and returns the verdict.
  Status Compare(const server::Config& config, Comparison* members);
  Status CompareAgain(const server::Config& config, const Comparison& confirmed);

  server::peer::Transport& peers_;
  const std::shared_ptr<Route> route_;
  std::optional<server::ExtensionHost> host_;
  std::vector<std::string> new_peer_urls_;  // As the last Discuss has announced them.
};

}  // namespace kvorum::recovery
