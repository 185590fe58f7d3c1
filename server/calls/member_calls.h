#pragma once
// MemberCalls serves clients' membership changes. A change is checked so that it cannot cost the
// quorum, proposed as a ConfChange, and finally accepted or rejected when it is applied. Only the
// leader knows whether a learner has caught up, so other members forward promotions to it.
//
// A change of the voters also needs a fresh response from a quorum of the resulting voters.
//
// A leader that removed itself would take the writes in flight with it. It therefore holds its
// removal, whichever member has proposed it, transfers the leadership, and forwards the removal to
// its successor. If the transfer fails, it proposes the removal itself.
//
// Thread-safe. Follows etcd server/etcdserver/server.go AddMember, RemoveMember, UpdateMember,
// PromoteMember.

#include <atomic>
#include <functional>
#include <string>
#include <utility>

#include "base/clock.h"
#include "proto/raft.pb.h"
#include "server/config.h"
#include "server/extension/extensions.h"
#include "server/health/peer_url_check.h"
#include "server/health/peer_view.h"
#include "server/membership/membership.h"
#include "server/membership/strict_reconfig.h"
#include "server/peer/peers.h"
#include "server/server.h"
#include "server/stages/delayed_calls.h"
#include "server/stages/raft_loop.h"
#include "server/wait/request_id.h"
#include "server/wait/wait_list.h"

namespace kvorum::server {

class MemberCalls {
 public:
  // Maximum time that a promotion waits for committed entries to be applied.
  static constexpr Duration kApplyWait = std::chrono::seconds(1);

  // All pointers must outlive this object. `wait_read_index` is Server::ReadIndex.
  struct Deps {
    const Config* config = nullptr;
    const Clock* clock = nullptr;
    const Membership* membership = nullptr;
    RequestIdGenerator* request_ids = nullptr;
    WaitList* wait_list = nullptr;
    RaftLoop* raft = nullptr;
    std::function<void(TimePoint deadline, Waiter* waiter)> wait_read_index;
    Peers* peers = nullptr;  // Null if there are no peers.
    const Extensions* extensions = nullptr;
    PeerView* peer_view = nullptr;
    PeerUrlCheck* url_check = nullptr;
    DelayedCalls* delayed = nullptr;
  };
  explicit MemberCalls(Deps deps) : deps_(std::move(deps)) {}

  // See Server::ChangeMember.
  void Change(const MemberChange& change, TimePoint deadline, ProposalWaiter* waiter);
  // Returns true if `change` removes this member while it leads.
  bool RemovesLeader(const raftpb::ConfChange& change) const;
  // Transfers the leadership, and calls `propose` on any thread once the successor accepts
  // membership changes or the transfer has failed. It is never called if `deadline` passes or the
  // member stops first.
  void ResignThen(TimePoint deadline, std::function<void()> propose);

 private:
  struct Resignation {
    std::function<void()> propose;
    TimePoint deadline;
    // These are set when the transfer begins.
    TimePoint give_up_at;
    Index last_index;
  };

  ReconfigView View() const;
  bool AddsSecondVoter(const MemberChange& change) const;
  void CheckAndPropose(const MemberChange& change, TimePoint deadline, ProposalWaiter* waiter);
  Error MayAdd(const MemberChange& change) const;
  Error MayBeReachedBy(const MemberChange& change) const;
  Error MayRemove(MemberId id) const;
  Error MayPromote(const raft::NodeStatus& status, MemberId id) const;
  void Promote(const MemberChange& change, TimePoint deadline, ProposalWaiter* waiter);
  void PromoteApplied(const raft::RawNode& node, const MemberChange& change, TimePoint deadline,
                      ProposalWaiter* waiter);
  void RunOnRaft(ProposalWaiter* waiter, std::function<void(raft::RawNode&)> work);
  void PassOnPromotion(const MemberChange& change, ProposalWaiter* waiter);
  void ProposeIfQuorumResponds(const MemberChange& change, TimePoint deadline,
                               ProposalWaiter* waiter);
  void Propose(const MemberChange& change, TimePoint deadline, ProposalWaiter* waiter);
  void Submit(const ConfChangeProposal& proposal);
  void Resign(raft::RawNode& node, Resignation resignation);
  void AwaitSuccessor(const raft::RawNode& node, const Resignation& resignation);
  bool SuccessorIsReady(const raft::RawNode& node, Index last_index) const;
  Duration ElectionTimeout() const;

  const Deps deps_;
  std::atomic<bool> resigning_ = false;
};

}  // namespace kvorum::server
