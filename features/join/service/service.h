#pragma once
// Service is the part of --auto-join in a running member. It reports the member's state to joiners
// (joiner.h). On the leader it also removes former and dead members, adds learners and promotes
// them, by the rules of admission.h, replacement.h and drain.h.
//
// It makes one change at a time, through the same path as `etcdctl member`, so
// --strict-reconfig-check applies too, except to the learner that succeeds a voter. It needs
// no user, because the peer port has authorized the request. It keeps no state of a join: the
// joiner repeats its request until it sees the result.
//
// Thread-safe. It is a job of the `timers` thread. Only AwaitSafeStop blocks.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>

#include "features/join/options.h"
#include "features/join/protocol/join_port.h"
#include "features/join/replaced_members.h"
#include "features/join/service/admission.h"
#include "features/join/service/replacement_status.h"
#include "server/extension/extensions.h"
#include "server/health/peer_view.h"
#include "server/membership/membership.h"
#include "server/server.h"
#include "server/stages/job_stage.h"
#include "server/stages/raft_loop.h"

namespace kvorum::join {

// The message with which a member exits whose cluster has never elected a leader.
inline constexpr std::string_view kBootstrapStalled =
    "auto-join could not complete the bootstrap; exiting so that the next start can repeat it";

inline constexpr Duration kMaxStopDelay = std::chrono::minutes(10);

enum class ChangeKind {
  kAddLearner,
  kAddVoter,
  kPromote,
  kRemoveFormer,
  kRemoveDead,
  kRemoveDrained
};

class Service final : public server::Job {
 public:
  // All pointers must outlive the service, and the peers must be stopped before it is destroyed.
  struct Deps {
    const Clock* clock = nullptr;
    const server::Membership* membership = nullptr;
    server::RaftLoop* raft = nullptr;
    server::PeerView* peers = nullptr;
    JoinPort* port = nullptr;
    server::Server* server = nullptr;
    const server::Extensions* extensions = nullptr;
    bool has_data = true;  // See State::has_data.
    Options options;
    const ReplacedMembers* replaced = nullptr;
    ReplacementStatus* status = nullptr;
    // Called when a listed peer reports that the leader has replaced this member.
    std::function<void()> on_replaced;
  };
  // Starts serving join requests. REQUIRES: the peers and the stages have not been started.
  explicit Service(Deps deps);

  TimePoint Step(TimePoint now) override;

  // Takes the next step of a drain on the leader. `done` runs once, on any thread.
  using DrainDone = std::function<void(DrainState)>;
  void Drain(const DrainRequest& drain, const DrainDone& done);

  // Blocks while the stop of this member would cost the quorum and a spare may still prevent that,
  // for at most about kMaxStopDelay. Calls `on_delay` once if it has to wait, and then stops
  // waiting if `interrupted` returns true. The member must keep running during the call, and stop
  // after it.
  void AwaitSafeStop(const std::function<void()>& on_delay,
                     const std::function<bool()>& interrupted);

 private:
  using Reply = std::function<void(Verdict)>;

  State OwnState() const;
  LeaderView View() const;
  void OnRequest(const std::string& bytes, const JoinPort::Done& respond);
  // These are the steps of one join request. Each ends with a call of `reply`.
  void Consider(const Request& request, const Reply& reply);
  void Verify(const Request& request, const Admission& admission, const Reply& reply);
  void Carry(const Admission& admission, const LeaderView& view, const Reply& reply);

  void LeadDrain(const DrainRequest& drain, const DrainDone& done);
  void StepDrain(const DrainRequest& drain, const DrainDone& done, raft::RawNode& node);

  // Surveys the connected voters and `urls`, and waits for the responses.
  Responses SurveyVotersAnd(std::set<std::string> urls, bool waits_to_stop);
  // Sets LeaderView::waits_to_stop, which expires unless it is set again.
  void NoteDelayedStop(MemberId voter);

  void TakeSample(const raft::RawNode& node);
  void PollLearners(const LeaderView& view);
  void MaybePromoteOrRemove();
  void CheckForReplacement();
  // Proposes a change that was decided on `view`.
  void Change(ChangeKind kind, const server::MemberInfo& member, const LeaderView& view,
              std::function<void(server::Error)> done,
              std::shared_ptr<const server::Caller> caller = nullptr);
  TimePoint Deadline() const { return deps_.clock->Now() + config_.request_timeout(); }

  const Deps deps_;
  const server::Config& config_;
  const std::string token_digest_;
  const Index initial_last_index_;
  const Index initial_commit_;
  const int64_t startup_samples_;  // See LeaderView.
  std::atomic<bool> has_data_;
  std::atomic<bool> replaying_;
  std::atomic<bool> changing_ = false;
  std::atomic<bool> sampling_ = false;
  std::atomic<bool> stopping_ = false;         // See State::stopping.
  std::atomic<size_t> failed_forwards_ = 0;    // Selects one of the leader's URLs.
  std::atomic<bool> empty_peer_seen_ = false;  // Since the last Step.
  int steps_without_data_ = 0;                 // Used only by Step, as is the next.
  int steps_without_leader_ = 0;
  std::map<MemberId, std::string> logged_obstacles_;  // Used only on the Raft loop.
  int64_t samples_as_leader_ = 0;                     // Used only on the Raft loop.

  mutable absl::Mutex mutex_;
  FollowerHealth health_ ABSL_GUARDED_BY(mutex_);
  MemberId draining_ ABSL_GUARDED_BY(mutex_);
  int64_t draining_samples_ ABSL_GUARDED_BY(mutex_) = 0;  // Until `draining_` expires.
  MemberId waits_to_stop_ ABSL_GUARDED_BY(mutex_);
  int64_t waits_to_stop_samples_ ABSL_GUARDED_BY(mutex_) = 0;  // Until `waits_to_stop_` expires.
};

}  // namespace kvorum::join
