#pragma once
// TimelineFinder decides which timeline holds this member's history, without a replicated record.
//
// A timeline matches if its newest segments agree with this member's WAL. The newest match wins, so
// all members converge on one timeline. If the WAL has lost those entries, only the timeline in the
// file member/BACKUP and those that the peers use are trusted.
//
// Not thread-safe. All methods block.

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "features/backup/upload/handover.h"
#include "features/backup/upload/history_matcher.h"
#include "features/backup/upload/member.h"
#include "server/datadir/state_file.h"

namespace kvorum::backup {

// Records that the member has rewritten its history, so that it starts a timeline even if it
// restarts first. Does nothing unless `has_backup` is set or the member had a backup before.
// Returns false if the record could not be written.
bool LeaveTimeline(Env& env, const server::DataPaths& paths, bool has_backup);

class TimelineFinder {
 public:
  struct Found {
    std::string timeline;
    std::vector<SegmentName> newest;  // Its newest segments, ordered by their last index.
    std::optional<BaseName> base;     // Its newest base snapshot.
    std::vector<GapName> gaps;
    std::vector<NoticeName> notices;
    // Whether segments from the index `known` on are lost, and no base snapshot replaces them.
    bool broken = false;
  };

  // Both must outlive this.
  TimelineFinder(const LocalMember& member, HistoryMatcher& matcher);

  // Reads member/BACKUP, unless that was done.
  Status Load();
  // Returns the timeline in that file, or "".
  std::string remembered() const { return forked() ? "" : remembered_.value_or(""); }
  // Records the timeline of a peer, which Find has yet to compare with the WAL.
  void Inherit(const std::string& timeline);

  // Returns nullopt if no timeline matches. `known` is an index that the remembered timeline has
  // reached, which shortens its listing. A timeline is compared with the WAL only until it has
  // matched in this process, because that is too expensive for every check of a follower.
  StatusOr<std::optional<Found>> Find(Index known, const Handover::Timelines& of_peers);
  // Returns false, and rejects the timeline, if an object of `found` is from another history.
  StatusOr<bool> Confirm(const Found& found);
  // Makes later calls of Find skip `timeline`, because another history has written to it.
  void Reject(const std::string& timeline) { rejected_.insert(timeline); }
  // Records that the member uses `timeline`. If the disk fails, the next call retries.
  void Remember(const std::string& timeline);

  // Returns true if the member has rewritten its history and has no timeline yet.
  bool forked() const;

  // These describe the last Find.

  // Returns a name that sorts after every listed timeline.
  std::string NewName(uint32_t random) const;
  // Returns the newest timeline, or "".
  const std::string& newest_listed() const { return newest_listed_; }
  // Returns true if a timeline could not be compared with the WAL.
  bool undecided() const { return !undecided_.empty(); }
  // Returns why the remembered timeline was not found, or that another history has a newer one than
  // the one that was found. Only the kind and the other timeline are set.
  const std::optional<NoticeName>& notice() const { return notice_; }

 private:
  using Match = HistoryMatcher::Match;

  StatusOr<Match> Compare(const std::string& timeline, const std::vector<SegmentName>& newest);
  // Returns true if the cluster of `timeline`, which ends at `last`, has left the remembered
  // timeline because of this member's entries. An idle cluster's log is a prefix of its clone's, so
  // the clone would otherwise follow it into every new timeline.
  StatusOr<bool> WasStartedToAvoidUs(const std::string& timeline, Index last);
  // Reports an undecided timeline that an earlier uploader has found to be of another history.
  void RecallSharing(const Found& found);
  StatusOr<Found> Describe(const std::string& timeline, std::vector<SegmentName> newest);

  const LocalMember& member_;
  HistoryMatcher& matcher_;
  server::StateFile file_;
  std::optional<std::string> remembered_;  // The contents of member/BACKUP, once it is read.
  bool unsaved_ = false;                   // Whether that file is still to be written.
  std::string matched_;                    // The last timeline that matched.
  std::set<std::string> rejected_;
  std::string newest_listed_;
  std::set<std::string> undecided_;
  std::optional<NoticeName> notice_;
};

}  // namespace kvorum::backup
