#pragma once
// BackupSource tells a founding member whether its cluster starts from a backup, and restores it.
// features/recovery/backup_bootstrap.h implements it. Its methods block on the network.

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/status.h"
#include "base/types.h"
#include "server/datadir/local_request.h"

namespace kvorum::join {

// A backend directory without an owner and an applied index, which a founder makes its own.
struct RestoredFile {
  std::string path;
  // Describes the data. Founders with the same text get the same state. It is not empty.
  std::string origin;
  std::optional<Revision> bump_to;  // As in PrebuiltSource (server/bootstrap/prebuilt_backend.h).
  std::vector<std::string> warnings;
};

class BackupSource {
 public:
  // Receives one line about the progress of a restore. An error cancels the restore.
  using OnProgress = std::function<Status(const std::string& progress)>;

  virtual ~BackupSource() = default;

  // Returns a description of the point to restore, or "" if the cluster starts empty. Returns
  // AlreadyExists if there is a backup and the flags do not say what to do with it.
  virtual StatusOr<std::string> ChoosePoint() = 0;
  // Builds a backend in the empty directory `dir`.
  // REQUIRES: the last call of ChoosePoint has returned a point.
  virtual StatusOr<RestoredFile> Restore(const std::string& dir, const OnProgress& on_progress) = 0;
  // Called before the member becomes a founder with the last choice. Records that settings which
  // are meant for one bootstrap have been used.
  virtual void RecordBootstrap() = 0;

  // Returns a source that restores what the flags of `kvorumutl recover-from-backup` select. It
  // never chooses an empty start.
  virtual std::unique_ptr<BackupSource> ForCommand(const server::LocalCommand& command) const = 0;
  // Returns a text for the operator about each timeline, which changes whenever that grows.
  virtual StatusOr<std::map<std::string, std::string>> DescribeTimelines() = 0;
  // Returns the timeline of the point that ChoosePoint has returned last.
  virtual std::string timeline() const = 0;
};

}  // namespace kvorum::join
