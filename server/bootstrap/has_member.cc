#include "server/bootstrap/has_member.h"

#include "server/bootstrap/data_paths.h"
#include "server/bootstrap/open_store.h"
#include "wal/wal.h"

namespace kvorum::server {

bool HasMember(const Config& config, Env& env) {
  const DataPaths paths = DataPaths::Of(config);
  if (!wal::Exists(env, paths.wal)) return false;
  // The WAL of a joining member is initially empty.
  if (config.initial_cluster_state == "existing") return true;
  const StatusOr<bool> has_store = HasStore(env, paths);
  const StatusOr<bool> has_database = env.CheckExists(paths.etcd_database());
  if (has_store.value_or(true) || has_database.value_or(true)) return true;
  // Bootstrap handles a WAL that is unreadable or does not begin at the first entry.
  const StatusOr<wal::Replay> log = wal::ReadLog(env, paths.wal, wal::WalSnapshot());
  return !log.ok() || !log->entries.empty() || !log->hard_state.empty();
}

}  // namespace kvorum::server
