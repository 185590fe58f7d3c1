#pragma once
// VoterReports keeps the latest Report of each other voter, and requests new ones.
//
// A priority changes only with a restart. A voter is therefore polled once in each term and after
// each reconnection, and repeatedly only while its report can lead to a transfer or delays one. A
// cluster with equal priorities has no other traffic.
//
// If Raft reaches a voter but the requests keep failing, as behind a proxy that forwards only
// etcd's paths, it raises ConditionType::kPeerRequestsFailing.
//
// Thread-safe.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <functional>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "features/leadership/transfer_policy.h"
#include "server/conditions.h"
#include "server/member.h"

namespace kvorum::leadership {

class VoterReports {
 public:
  static constexpr int kFailuresToReport = 10;

  // All pointers must outlive this object, and the peers must be stopped before it is destroyed.
  struct Deps {
    MemberId self;
    uint32_t priority = kDefaultPriority;
    Duration election_timeout;
    const Clock* clock = nullptr;
    std::function<std::optional<TimePoint>(MemberId)> active_since;  // See Peers::ActiveSince.
    server::Conditions* conditions = nullptr;
    PriorityPort* port = nullptr;
    std::function<void()> on_first_report;  // Called when a voter's first poll of a term has ended.
  };
  explicit VoterReports(Deps deps) : deps_(std::move(deps)) {}

  // Follows the membership and the connections, and returns what is known in `term`.
  TransferPolicy::Voters Update(const std::vector<server::MemberInfo>& members, Term term);
  // Requests the report of `id` if one is due.
  void Poll(MemberId id);
  // Polls `leader`, which may be 0, until it has reported. Also repeats the polls that failed while
  // this member led the term, so that their conditions can end. `voters` is the result of Update.
  void PollAsFollower(MemberId leader, const TransferPolicy::Voters& voters);

 private:
  struct Entry {
    TransferPolicy::Voter voter;
    std::vector<std::string> urls;
    size_t next_url = 0;
    // A report is valid for one term and one connection.
    std::pair<Term, std::optional<TimePoint>> epoch;
    bool polling = false;
    TimePoint next_poll;
    int failures = 0;  // Consecutive failed polls.
  };

  void OnReport(MemberId id, const decltype(Entry::epoch)& epoch, StatusOr<Report> report);
  void CountFailure(MemberId id, Entry& entry, const Status& error) const;
  void ClearFailures(MemberId id, Entry& entry) const;

  const Deps deps_;
  mutable absl::Mutex mutex_;
  std::map<MemberId, Entry> entries_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace kvorum::leadership
