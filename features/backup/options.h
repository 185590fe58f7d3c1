#pragma once
// The values of the --backup-* flags (features/backup/target.h). cmd/kvorum/flags validates them.

#include <cstdint>
#include <string>
#include <vector>

#include "base/clock.h"

namespace kvorum::backup {

// The amount by which a recovery raises the revision, so that no revision of a lost write is used
// again. It covers eleven days of lost writes at 1,000 writes/s.
inline constexpr int64_t kDefaultRevisionBump = 1'000'000'000;

// When the members upload and delete objects. Only the first two fields have flags; tests lower the
// others.
struct Schedule {
  // How far back restores can reach. Zero keeps everything.
  Duration retention = std::chrono::hours(7 * 24);
  // The maximum time between base snapshots while there are writes.
  Duration base_interval = std::chrono::hours(6);
  // A base snapshot is also taken after this many entries, or more in a large database, which
  // bounds the time of a restore.
  uint64_t base_entries = 2'000'000;
  Duration segment_interval = std::chrono::seconds(1);
  // The payload after which a segment ends. Its last entry may exceed this.
  uint64_t segment_bytes = 4 << 20;
  // How often a member checks the uploads of the others while there are writes.
  Duration check_interval = std::chrono::seconds(10);
  // The minimum time between recorded hashes.
  Duration checkpoint_interval = std::chrono::minutes(5);
  // How often the uploading member applies the retention and checks its chain for missing objects.
  Duration audit_interval = std::chrono::hours(1);
};

struct Options {
  // The action of --auto-join when it would found a cluster and the target already has a backup.
  struct Bootstrap {
    enum class Mode { kRefuse, kRestore, kEmpty };
    static constexpr char kLatestTimeline[] = "latest";

    Mode mode = Mode::kRefuse;
    std::string timeline;  // Empty for the only timeline.
    int64_t revision = 0;  // 0 for the end of the timeline.
    // If positive, earlier revisions are also marked as compacted.
    int64_t bump_revision = kDefaultRevisionBump;
  };

  std::string url;       // Empty if there is no continuous backup.
  std::string key_file;  // Empty if the backup is not encrypted.
  std::vector<std::string> retired_keys;
  std::string restore_points;  // See RestorePointPolicy::Parse.
  Schedule schedule;
  Bootstrap bootstrap;
};

}  // namespace kvorum::backup
