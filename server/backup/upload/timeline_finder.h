#pragma once
// TimelineFinder decides which timeline holds this member's history, without a replicated record.
//
// A timeline matches if the entry at the end of its newest segment has the same request ID in this
// member's WAL. The newest match wins, so all members converge on one timeline. If the WAL has
// lost that entry, only the timeline in the file member/BACKUP is trusted. A missed match costs a
// new timeline, and no data.
//
// Not thread-safe. All methods block.

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "server/backup/upload/committed_log.h"
#include "server/backup/upload/member.h"

namespace kvorum::server::backup {

// Records that the member has rewritten its history, so that it starts a timeline even if it
// restarts first. Does nothing unless `has_backup` is set or the member had a backup before.
void LeaveTimeline(Env& env, const DataPaths& paths, bool has_backup);

class TimelineFinder {
 public:
  struct Found {
    std::string timeline;
    std::vector<SegmentName> newest;  // Its newest segments, ordered by their last index.
  };

  // All must outlive this.
  TimelineFinder(const LocalMember& member, const ApplyHistory& history, CommittedLog& log)
      : member_(member), history_(history), log_(log) {}

  // Returns nullopt if no timeline matches. `known` is an index that the remembered timeline has
  // reached, which shortens its listing. Without `verify`, that timeline is not compared with the
  // WAL once it has matched in this process.
  StatusOr<std::optional<Found>> Find(Index known, bool verify);
  // Returns a name that sorts after every timeline that the last Find saw.
  std::string NewName(uint32_t random) const;
  // Returns the newest timeline that the last Find saw, or "".
  const std::string& newest_listed() const { return newest_listed_; }
  // Returns true if the last Find skipped a timeline that it could not compare with the WAL.
  bool undecided() const { return undecided_; }
  // Returns true if the member has rewritten its history and has no timeline yet.
  bool forked() const;
  // Records that the member uses `timeline`. If the disk fails, the next call retries.
  void Remember(const std::string& timeline);

 private:
  enum class Match { kYes, kNo, kUnknown };

  Status Load();
  StatusOr<Match> Compare(const std::vector<SegmentName>& newest);
  Status CatchUp();

  const LocalMember& member_;
  const ApplyHistory& history_;
  CommittedLog& log_;
  std::optional<std::string> remembered_;  // The contents of member/BACKUP, once it is read.
  bool unsaved_ = false;                   // Whether that file is still to be written.
  std::string matched_;                    // The last timeline that matched.
  std::string newest_listed_;
  bool undecided_ = false;
  std::set<std::string> rejected_;
};

}  // namespace kvorum::server::backup
