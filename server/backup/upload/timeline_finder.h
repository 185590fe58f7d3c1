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
  // Records that the member uses `timeline`.
  Status Remember(const std::string& timeline);

 private:
  enum class Match { kYes, kNo, kUnknown };

  Status Load();
  Status Store(const std::string& text);
  StatusOr<Match> Compare(const std::vector<SegmentName>& newest);
  Status CatchUp();

  const LocalMember& member_;
  const ApplyHistory& history_;
  CommittedLog& log_;
  std::optional<std::string> remembered_;  // The contents of member/BACKUP, once it is read.
  std::string matched_;                    // The last timeline that matched.
  std::string newest_listed_;
  std::set<std::string> rejected_;
};

}  // namespace kvorum::server::backup
