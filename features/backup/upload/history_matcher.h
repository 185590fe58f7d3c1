#pragma once
// HistoryMatcher compares objects in the target with this member's Raft log.
//
// The member ID in a name proves nothing, because a clone has the same ID. A segment is therefore
// trusted only if this process has uploaded or compared it.
//
// Not thread-safe. The comparisons block.

#include <deque>
#include <optional>
#include <span>
#include <string>

#include "features/backup/upload/committed_log.h"
#include "features/backup/upload/member.h"

namespace kvorum::backup {

class HistoryMatcher {
 public:
  enum class Match {
    kYes,
    kNo,       // An object belongs to another history.
    kUnknown,  // The WAL no longer has the entries to compare.
  };

  // All must outlive this.
  HistoryMatcher(const LocalMember& member, const ApplyHistory& history, CommittedLog& log);

  // Compares the request IDs in the names of `newest`, and the contents of the last segment that is
  // not trusted yet. REQUIRES: `newest` is ordered by the last index, and not empty.
  StatusOr<Match> CompareSegments(const std::string& timeline, std::span<const SegmentName> newest);
  StatusOr<Match> CompareBase(const std::string& timeline, const BaseName& base);
  // Returns false if the cluster has not committed the entry `index`.
  StatusOr<bool> IsCommitted(Index index);

  // Call this before the upload of `segment`.
  void Trust(const SegmentName& segment);
  bool Trusts(const SegmentName& segment) const;

 private:
  StatusOr<Match> CompareName(const SegmentName& segment);
  StatusOr<Match> CompareContents(const std::string& timeline, const SegmentName& segment);
  StatusOr<Match> CompareAnchor(Index index, const std::optional<Anchor>& recorded);

  const LocalMember& member_;
  const ApplyHistory& history_;
  CommittedLog& log_;
  const Timestamp started_;
  std::deque<SegmentName> trusted_;
  std::optional<BaseName> trusted_base_;
};

// Returns the member's keys for a comparison. They accept unencrypted objects, which can make the
// member leave a timeline, but never become part of its state.
KeyRing KeysForComparison(const Target& target);

}  // namespace kvorum::backup
