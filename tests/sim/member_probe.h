#pragma once
// MemberProbe watches the messages, the server log and the Raft state of one run of a member. It
// counts coverage points, and reports milestones, at which the fault injector likes to strike.

#include <cstdint>
#include <functional>
#include <optional>
#include <string_view>

#include "base/bytes.h"
#include "base/clock.h"
#include "base/types.h"

namespace kvorum::mvcc {
struct WatchStats;
}  // namespace kvorum::mvcc

namespace kvorum::raft {
struct BasicStatus;
struct Message;
}  // namespace kvorum::raft

namespace kvorum::sim {

class SeededScheduler;
struct StoreCommit;

// A step of a protocol after which a fault is most likely to expose a bug.
enum class Milestone {
  kRecovery,
  kVote,
  kElection,
  kCommit,
  kSnapshot,
  kCompaction,
  kMembership,
  kUnsyncedAppend,  // A leader has sent entries that it has not synced.
  kAnnouncement,    // A leader has told a follower how far it has synced.
  kEarlyCommit,     // A follower has committed by itself.
};
// Any fault may wait for one of the first so many. The others have faults of their own.
inline constexpr int kCommonMilestones = 7;

class MemberProbe {
 public:
  MemberProbe(const SeededScheduler* scheduler, std::function<void(Milestone)> on_milestone);

  void OnLogLine(std::string_view msg);
  // `synced` is the last entry that is durable here.
  void OnSent(const raft::Message& message, Index synced);
  void OnReceived(const raft::Message& message);
  void OnStoreCommit(const StoreCommit& commit);
  void OnRaftStatus(const raft::BasicStatus& status);
  void OnWatchStats(const mvcc::WatchStats& stats);
  // `durable` is the last entry in the WAL, and `applied` the last entry applied.
  void OnCrash(Index durable, Index applied);

 private:
  const SeededScheduler& scheduler_;
  const std::function<void(Milestone)> on_milestone_;
  MemberId leader_;  // The last leader that was known.
  Index last_index_;
  Index commit_;
  Index announced_;    // The highest index in a received announcement.
  Index told_commit_;  // The highest commit index in a received message.
  bool leads_ = false;
  // The last read that has requested the shortcut, until an echo could have confirmed it.
  std::optional<SharedBytes> shortcut_;
  std::optional<Duration> read_sent_at_;  // Set while a forwarded read index is unanswered.
  int64_t watchers_ = 0;
  int64_t slow_watchers_ = 0;
  int64_t batches_dropped_ = 0;
};

}  // namespace kvorum::sim
