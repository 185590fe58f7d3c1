#pragma once
// MemberDirectories gives a member its Env, which pins the data, WAL, snapshot and backend
// directories (base/files/pinned_env.h), and detects their loss.
//
// Other paths are resolved anew at each use. The directory of a log file, for example, may be
// re-created or remounted while the member runs, and is never reported as lost. Thread-safe, except
// that only one thread may call FindLoss and HaveReturned.

#include <optional>
#include <set>
#include <string>

#include "base/files/pinned_env.h"
#include "server/conditions.h"
#include "server/datadir/data_paths.h"

namespace kvorum::server {

class MemberDirectories {
 public:
  // Does not access the directories, which need not exist yet.
  explicit MemberDirectories(const DataPaths& paths);

  Env& env() { return env_; }
  const DataPaths& paths() const { return paths_; }

  // Returns a kDirectoryLost condition if a restart would provably not find the member's data:
  // a directory, a WAL segment in use or a file of the backend is no longer at its path. May block.
  std::optional<Condition> FindLoss();
  // Returns true if all those paths provably lead to the member's own inodes again. May block.
  bool HaveReturned();
  // Returns a clause that says why another process may have used the directories, if so. May block.
  Status CheckUnusedByOthers();
  // Returns true if a WAL segment or a file of the backend is open.
  bool HasOpenData();
  // Returns true if member/ was deleted and another directory is now at its path. May block.
  bool IsMemberDirRecreated();

 private:
  // These take normalized paths.
  bool IsBackendDir(const std::string& dir) const;
  bool ShouldPin(const std::string& dir) const;
  bool HoldsData(const std::string& path, PinnedEnv::Held held) const;

  const DataPaths paths_;  // Normalized.
  PinnedEnv env_;
  std::set<std::string> lost_;  // The paths that FindLoss has reported and that have not returned.
};

}  // namespace kvorum::server
