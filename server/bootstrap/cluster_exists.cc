#include "server/bootstrap/cluster_exists.h"

#include "base/strings.h"
#include "server/bootstrap/has_member.h"
#include "server/bootstrap/nearby_data.h"
#include "server/datadir/data_paths.h"

namespace kvorum::server {

Status CheckClusterExists(const Config& config, Env& env) {
  if (!config.cluster_exists || config.external_bootstrap ||
      config.initial_cluster_state == "existing" || HasMember(config, env)) {
    return absl::OkStatus();
  }
  WarnOfNearbyData(env, DataPaths::Of(config).data);
  return FoundingRefused(config);
}

Status FoundingRefused(const Config& config) {
  const DataPaths paths = DataPaths::Of(config);
  return absl::FailedPreconditionError(StrCat(
      "--cluster-exists is set, and there is no Raft log in ", paths.wal,
      ", so this member does not create a new cluster. Check that its volumes are mounted, and "
      "check --data-dir and --wal-dir. If its data is lost, see "
      "docs/members.md#replace-a-failed-member, or "
      "docs/restore.md if no member has data. A member from `etcdctl member add` needs "
      "--initial-cluster-state=existing"));
}

}  // namespace kvorum::server
