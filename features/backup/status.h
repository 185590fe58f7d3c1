#pragma once
// The state of the continuous backup, as Diagnostics.Describe and the metrics report it.

#include <optional>
#include <string>

#include "base/clock.h"
#include "base/types.h"

namespace kvorumpb {
class Backup;
}

namespace kvorum::backup {

// The faults that a member has found in the target. An empty field means that there is none.
struct BackupProblems {
  std::string key;  // The member lacks the backup's key, or another uploads without encryption.
  std::string vanished_timeline;  // An earlier timeline that has disappeared.
  std::string forked_timeline;    // An earlier timeline that another history has continued.
  std::string newer_timeline;     // A timeline of another history that began after this one.

  friend bool operator==(const BackupProblems&, const BackupProblems&) = default;
};

// The outcome of a restore drill.
struct DrillStatus {
  WallTime time;
  Duration age{0};  // By this member's clock, and never negative.
  Revision revision;
  std::string error;  // Empty if the drill has verified the timeline.
};

// The continuous backup, as far as one member knows it.
struct BackupStatus {
  bool uploading = false;  // False if the member only monitors the uploads of another member.
  std::string timeline;    // Empty until the member has found or started its timeline.
  Revision revision;       // The latest revision that is known to be in the backup.
  // The age of the oldest write that is not known to be restorable, or zero if there is none.
  Duration age{0};
  Duration time_ahead{0};  // How far the time of the newest segment is ahead of the clock.
  BackupProblems problems;
  std::string gap;  // Why some revisions of the timeline cannot be restored, or "".
  bool gap_is_recent = false;
  std::string error;  // The last failure, unless the operation has succeeded since.
  std::optional<DrillStatus> last_drill;
  std::optional<DrillStatus> last_verified_drill;
};

void DescribeBackup(const BackupStatus& status, kvorumpb::Backup* out);

}  // namespace kvorum::backup
