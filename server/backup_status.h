#pragma once
// The state of the continuous backup, as Diagnostics.Describe and the metrics report it.

#include <string>

#include "base/clock.h"
#include "base/types.h"

namespace kvorum::server {

// The continuous backup, as far as one member knows it.
struct BackupStatus {
  bool uploading = false;  // False if the member only monitors the uploads of another member.
  std::string timeline;    // Empty until the member has found or started its timeline.
  Revision revision;       // The latest revision that is known to be in the backup.
  // The age of the oldest write that is not known to be restorable, or zero if there is none.
  Duration age{0};
  std::string error;  // The last failure, unless the operation has succeeded since.
};

}  // namespace kvorum::server
