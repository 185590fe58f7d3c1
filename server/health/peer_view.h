#pragma once
// PeerView holds what this member knows about the others (peer_facts.h), and sends the requests for
// their reports, versions and sizes. It is a job of the `timers` stage.
//
// By itself, it requests a report once in each term and connection: a leader from each voter, and a
// follower from its leader. A leader repeats the request while the report has a fault, which may
// end. A component that needs newer facts calls Poll or Refresh, so a healthy cluster exchanges no
// further reports.
//
// If Raft reaches a peer but those requests keep failing, as behind a proxy that forwards only
// etcd's paths, it raises ConditionType::kPeerRequestsFailing.
//
// Thread-safe.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "raft/raft.h"
#include "server/conditions.h"
#include "server/health/peer_facts.h"
#include "server/member.h"
#include "server/peer/peers.h"
#include "server/stages/job_stage.h"
#include "server/stages/successor.h"

namespace kvorum::server {

class PeerView final : public Job {
 public:
  static constexpr int kStepsPerTimeout = 5;
  static constexpr int kFailuresToReport = 10;

  struct RaftState {
    Term term;
    MemberId leader;
    Index commit;
  };
  // All pointers must outlive this object, and the peers must be stopped before it is destroyed.
  struct Deps {
    MemberId self;
    Duration election_timeout;
    const Clock* clock = nullptr;
    Conditions* conditions = nullptr;
    PeerSource* source = nullptr;  // Null if there is no transport.
    std::function<std::vector<MemberInfo>()> members;
    std::function<RaftState()> raft;
    std::function<void()> on_step;  // Called at the end of each Step.
    std::function<bool(MemberId)> is_corrupt;
    std::function<int64_t(const PeerFacts&)> rank;  // See Extension::RankSuccessor.
  };
  explicit PeerView(Deps deps) : deps_(std::move(deps)) {}

  TimePoint Step(TimePoint now) override;

  // Returns the facts about all other members, with the current membership and links.
  PeerMap Current();
  // Like Current, and adds their progress if `node` leads. It must run on the Raft loop.
  PeerMap WithProgress(const raft::RawNode& node);
  // Returns the voter that should follow `node`, or 0 if it does not lead or no voter responds.
  // Among the BestSuccessors, Raft's progress decides. It uses the reports at hand, so a caller
  // that has time calls Refresh first. It must run on the Raft loop.
  MemberId Successor(const raft::RawNode& node, const SuccessorNeeds& needs = {});
  // Requests the report of a connected peer, unless it is younger than `max_age` or on its way.
  void Poll(MemberId id, Duration max_age);
  // Requests `topic` from all other members, or reports from the connected voters, and waits up to
  // `timeout` per URL. `done` runs once on any thread, possibly at once, and must not block.
  using Done = std::function<void(const PeerMap&)>;
  void Refresh(peer::Topic topic, Duration timeout, const Done& done);

 private:
  // A report is valid for one term and one connection.
  using Epoch = std::pair<Term, std::optional<TimePoint>>;
  struct Entry {
    PeerFacts facts;
    PeerSource::Urls urls;
    Epoch epoch;
    bool polling = false;
    TimePoint polled_at;  // When the last request ended.
    TimePoint reported_at;
    int failures = 0;  // Consecutive failed requests.
  };

  void RequestReport(MemberId id, Duration timeout, const std::function<void()>& done);
  void OnReport(MemberId id, const Epoch& epoch, TimePoint sent, StatusOr<peer::Report> report);
  void CountFailure(MemberId id, Entry& entry, const Status& error) const;
  void ClearFailures(MemberId id, Entry& entry) const;
  Duration LagOf(Index index, TimePoint at) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const Deps deps_;
  absl::Mutex mutex_;
  std::map<MemberId, Entry> entries_ ABSL_GUARDED_BY(mutex_);
  // The commit index at the latest steps.
  std::deque<std::pair<TimePoint, Index>> commits_ ABSL_GUARDED_BY(mutex_);
};

// PeerQuery is PeerView::Refresh for a job that polls. It is used by one thread.
class PeerQuery {
 public:
  // Starts a refresh unless one is running. Returns the result of each refresh once.
  std::optional<PeerMap> Poll(PeerView& view, peer::Topic topic, Duration timeout);

 private:
  struct Result;
  std::shared_ptr<Result> running_;  // Shared with the callback.
};

}  // namespace kvorum::server
