#pragma once
// The decisions of --auto-maintenance, without threads, clocks or I/O. AutoMaintenance
// (auto_maintenance.h) supplies the inputs and carries out the actions.
//
// The quota applies to the database size, which is the highest size in use since the last
// defragmentation. Only a compaction therefore keeps a growing database below its quota, and only a
// defragmentation lowers the size after the quota was reached.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "base/backoff.h"
#include "base/clock.h"
#include "base/types.h"
#include "server/peer/handler.h"

namespace kvorum::maintenance {

// The state of one member's database.
struct SpaceState {
  int64_t size_bytes = 0;
  int64_t in_use_bytes = 0;
  int64_t quota_bytes = 0;  // Negative if unlimited.
  bool alarm = false;       // True if any member has a NOSPACE alarm.
  bool disk_full = false;   // True if this member rejects writes for lack of disk space.
};

// Decides when a member defragments its database.
class DefragmentPolicy {
 public:
  enum class Reason {
    kUnusedSpace,  // Half of the database is unused.
    kNearQuota,    // The database is close to its quota, and a part of it is unused.
    kAlarm,        // The NOSPACE alarm can be cleared only after a defragmentation.
    kDiskFull,     // The disk is full, and a part of the database is unused.
  };

  // Returns the reason to start a run now, if there is one. `rank` is the member's position among
  // the members, from 0. All members have the same unused space at the same time, so runs that are
  // not urgent are delayed by rank, and a quorum's disks are not all busy at once.
  std::optional<Reason> Decide(const SpaceState& space, size_t rank, TimePoint now);
  // Records the end of a run. After a failure, the delay before the next run doubles.
  void OnFinished(bool ok, Duration took, TimePoint now);

 private:
  std::optional<TimePoint> fragmented_since_;
  TimePoint urgent_from_ = TimePoint::min();
  TimePoint routine_from_ = TimePoint::min();
  Duration last_took_{0};
  Backoff backoff_;
};

// Decides when the leader compacts ahead of the auto-compaction schedule.
class EarlyCompactionPolicy {
 public:
  // Returns true if history that is older than the retention should be compacted now.
  bool Decide(const SpaceState& space, TimePoint now);
  // Records the end of an attempt. `in_use_bytes` is the size in use at that time.
  void OnFinished(bool ok, int64_t in_use_bytes, TimePoint now);

 private:
  // The lowest size in use since the last compaction. A compaction scans the whole index, so the
  // next one waits until the database has grown.
  int64_t lowest_in_use_bytes_ = 0;
  TimePoint allowed_from_ = TimePoint::min();
};

// One member's response to a request for its size.
struct MemberSpace {
  MemberId id;
  server::peer::Response<server::peer::SpaceReport> response;
};

// Whether the NOSPACE alarms may be cleared.
struct DisarmVerdict {
  // From the least to the most serious obstacle.
  enum class Kind {
    kClear,
    kLagging,      // The member has not applied all writes that precede the alarm.
    kFragmented,   // The member will be safely below its quota after a defragmentation.
    kUnreachable,  // The member did not respond.
    kUnsupported,  // The member is etcd or an earlier release, which do not report their size.
    kFull,         // The member's keys and history are too large.
  };
  Kind kind = Kind::kClear;
  // For kClear, the member that clears the alarms: the one with the lowest ID among those that run
  // with the flag. Otherwise the member that is the obstacle.
  MemberSpace member;
};

// `members` has an element for every member, sorted by ID. `alarm_index` is an index at which the
// alarm was active.
DisarmVerdict DecideDisarm(const std::vector<MemberSpace>& members, Index alarm_index);

}  // namespace kvorum::maintenance
