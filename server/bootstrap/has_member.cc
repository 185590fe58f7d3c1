#include "server/bootstrap/has_member.h"

#include "mvcc/backend/directory/store_dir.h"
#include "server/bootstrap/start_plan.h"

namespace kvorum::server {

bool HasMember(const Config& config, Env& env) {
  const DataPaths paths = DataPaths::Of(config);
  // No plan creates a member beside either file, and inspecting them can last long.
  if (mvcc::CurrentStoreDir(env, paths.member).ok() || env.Exists(paths.etcd_database())) {
    return true;
  }
  return PlanStart(InspectDirectory(env, paths), config).action != StartAction::kCreate;
}

}  // namespace kvorum::server
