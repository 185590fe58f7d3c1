#include "features/backup/status.h"

#include <chrono>

#include "base/utf8.h"
#include "proto/kvorum.pb.h"

namespace kvorum::backup {
namespace {

void DescribeDrill(const DrillStatus& drill, kvorumpb::RestoreDrill* out) {
  using std::chrono::milliseconds;
  out->set_time_unix_milliseconds(
      std::chrono::floor<milliseconds>(drill.time.time_since_epoch()).count());
  out->set_age_milliseconds(std::chrono::floor<milliseconds>(drill.age).count());
  out->set_revision(drill.revision.value());
  out->set_error(Utf8OrEscaped(drill.error));
}

}  // namespace

void DescribeBackup(const BackupStatus& status, kvorumpb::Backup* out) {
  if (status.last_drill) DescribeDrill(*status.last_drill, out->mutable_last_drill());
  if (status.last_verified_drill) {
    DescribeDrill(*status.last_verified_drill, out->mutable_last_verified_drill());
  }
  out->set_uploading(status.uploading);
  out->set_timeline(status.timeline);
  out->set_key_problem(status.problems.key);
  out->set_vanished_timeline(status.problems.vanished_timeline);
  out->set_forked_timeline(status.problems.forked_timeline);
  out->set_newer_timeline(status.problems.newer_timeline);
  out->set_gap(status.gap);
  out->set_gap_is_recent(status.gap_is_recent);
  out->set_time_ahead_milliseconds(status.time_ahead / std::chrono::milliseconds(1));
  out->set_revision(status.revision.value());
  out->set_age_milliseconds(std::chrono::floor<std::chrono::milliseconds>(status.age).count());
  out->set_error(Utf8OrEscaped(status.error));
}

}  // namespace kvorum::backup
