#include "server/space/wal_purger.h"

#include <string>
#include <vector>

#include "base/log/log.h"
#include "server/takeover/etcd_database_writer.h"
#include "wal/purge.h"
#include "wal/segment.h"

namespace kvorum::server {

void WalPurger::OnSnapshotLacksSpace() {
  snapshot_refused_ = true;
  RunSoon();
}

TimePoint WalPurger::Step(TimePoint now) {
  if (deps_.max_wals == 0) return TimePoint::max();
  Needs needs = deps_.needs();
  if (std::exchange(applied_, needs.applied) != needs.applied) refusals_ = 0;
  if (snapshot_refused_.exchange(false)) ++refusals_;
  if ((refusals_ > 0 || needs.export_bytes > 0) &&
      !OnSameFileSystem(*deps_.env, deps_.paths.wal, deps_.paths.snap)) {
    refusals_ = 0;
    needs.export_bytes = 0;
  }
  const bool routine = now >= routine_at_;
  if (routine) routine_at_ = now + kInterval;
  const StatusOr<bool> shortage = Purge(needs, routine, now);
  if (!shortage.ok()) LOG_WARN("failed to purge files", {"error", shortage.status()});
  return shortage.value_or(false) ? now + kShortageInterval : routine_at_;
}

StatusOr<bool> WalPurger::Purge(const Needs& needs, bool routine, TimePoint now) {
  Env& env = *deps_.env;
  const std::string& dir = deps_.paths.wal;
  ASSIGN_OR_RETURN(const std::vector<std::string> names, env.List(dir));
  std::vector<wal::SegmentName> segments;
  for (const std::string& name : names) {
    if (!wal::IsNumberedName(name, ".wal")) continue;
    if (const auto segment = wal::SegmentName::Parse(name)) segments.push_back(*segment);
  }
  // It is measured once, because some file systems report freed space only seconds later.
  uint64_t free = env.FreeBytes(dir).value_or(Env::kUnlimitedBytes);
  const bool shares_disk = OnSameFileSystem(env, dir, deps_.paths.snap);
  for (size_t i = 0; i + 1 < segments.size(); ++i) {
    const Index end = segments[i + 1].first_index;
    const bool surplus = segments.size() - i > deps_.max_wals;
    const bool expired = routine && surplus && end < needs.followers_from;
    const bool shortage = refusals_ > 0 || free < kFreeForMaxWals;
    // The size of the bbolt file is an upper estimate, by at most a factor of two.
    const bool crowded = (surplus && free < kFreeForFollowers + needs.export_bytes) ||
                         free < kFreeForMaxWals + needs.export_bytes / 2;
    if (!expired && !shortage && !crowded) return false;

    const bool writes_fit = shares_disk ? free + needs.spare_bytes >= kFreeForExtensions
                                        : deps_.next_segment_fits(free);
    const bool last_resort = refusals_ > 1 || !writes_fit;
    if (segments[i].seq >= needs.first_locked) {
      // A snapshot whose bbolt file does not fit removes the one that a rollback needs.
      const bool risks_rollback = needs.for_rollback && needs.export_bytes > 0 &&
                                  free < EtcdDatabaseWriter::kLeftBytes + needs.export_bytes;
      if (shortage && (last_resort || !risks_rollback)) RequestUnlock(end, now);
      return shortage;
    }
    const bool needed = !expired && end > needs.extensions_from;
    if (needed && !last_resort) return shortage;

    const std::string path = JoinPath(dir, segments[i].ToString());
    ASSIGN_OR_RETURN(const FileInfo file, env.Stat(path));
    ASSIGN_OR_RETURN(const bool purged, wal::PurgeSegment(env, path));
    if (!purged) return false;
    if (needed) {
      LOG_WARN("purged a WAL segment for lack of disk space; its entries may not be uploaded yet",
               {"path", path}, {"free-bytes", free});
    } else if (!expired) {
      LOG_INFO("purged a WAL segment early to keep disk space free", {"path", path},
               {"free-bytes", free});
    }
    free += file.size;
  }
  return false;
}

void WalPurger::RequestUnlock(Index first, TimePoint now) {
  if (std::exchange(requested_for_, first) == first && now < request_again_at_) return;
  request_again_at_ = now + kSnapshotRetry;
  deps_.request_snapshot(first + 1);
}

}  // namespace kvorum::server
