// EtcdServer's request handlers, which forward each request to its owner, and the member's status.

#include <algorithm>
#include <utility>

#include "base/strings.h"
#include "server/etcdserver/etcd_server.h"
#include "server/snapshot/member_database.h"

namespace kvorum::server {

void EtcdServer::Propose(std::unique_ptr<etcdserverpb::InternalRaftRequest> request,
                         TimePoint deadline, ProposalWaiter* waiter) {
  // `downgrade cancel` leaves the version empty, because only the members' versions can decide it.
  if (request->has_cluster_version_set() && request->cluster_version_set().ver().empty()) {
    return versions_.monitor().EndHold(deadline, waiter);
  }
  proposer_.Propose(std::move(request), deadline, waiter);
}

bool EtcdServer::ReadIndexNow() {
  const std::optional<Index> point = raft_.sole_voter_read_point();
  return point && apply_.applied() >= *point && !stopped_.load(std::memory_order_relaxed);
}

void EtcdServer::JoinReadRound(TimePoint deadline, Waiter* waiter, ReadIndexQueue::Until until) {
  switch (read_index_.Add(deadline, waiter, until)) {
    case ReadIndexQueue::Added::kQueued:
      return;
    case ReadIndexQueue::Added::kWakeRaft:
      return raft_.WakeForReads();
    case ReadIndexQueue::Added::kClosed:
      break;
  }
  ResumeOne(waiter, Error::kStopped);
}

bool EtcdServer::Abandon(Waiter* read_waiter) {
  return read_index_.Abandon(read_waiter) || compactions_.runner().Abandon(read_waiter);
}

std::unique_ptr<DatabaseExport> EtcdServer::NewDatabaseExport() {
  return exchange_.databases().New(state_->store().GetReadable(),
                                   state_->membership().storage_version());
}

// Raft aborts a transfer after an election timeout, so a longer wait could not succeed.
void EtcdServer::MoveLeader(MemberId target, TimePoint deadline, Waiter* waiter) {
  deadline = std::min(deadline, deps_.clock->Now() + config_.request_timeout());
  transfers_.Begin(target, deadline, waiter);
}

void EtcdServer::LeaseRenew(LeaseId id, TimePoint deadline, LeaseRenewWaiter* waiter) {
  deadline = std::min(deadline, deps_.clock->Now() + config_.request_timeout());
  leases_.Renew(id, deadline, waiter);
}

void EtcdServer::LeaseTimeToLive(LeaseId id, bool with_keys, TimePoint deadline,
                                 LeaseTimeToLiveWaiter* waiter) {
  deadline = std::min(deadline, deps_.clock->Now() + config_.request_timeout());
  leases_.TimeToLive(id, with_keys, deadline, waiter);
}

namespace {

// Formats `alarm` like protobuf's text format, which omits a zero member ID.
std::string DescribeAlarm(const etcdserverpb::AlarmMember& alarm) {
  const std::string member =
      alarm.memberid() == 0 ? "" : StrCat("memberID:", alarm.memberid(), " ");
  const std::string& name = etcdserverpb::AlarmType_Name(alarm.alarm());
  return StrCat(member, "alarm:", name.empty() ? std::to_string(alarm.alarm()) : name);
}

}  // namespace

ServerStatus EtcdServer::status() {
  const std::shared_ptr<mvcc::Store> store = state_->store().Get();
  ServerStatus status;
  status.db_size_bytes = store->size_bytes();
  status.db_size_in_use_bytes = store->size_in_use_bytes();
  status.db_size_quota_bytes = applier_.quota().bytes();
  status.leader = raft_.leader();
  status.raft_index = raft_.committed();
  status.raft_applied_index = apply_.applied();
  status.raft_term = apply_.term();
  status.is_learner = is_learner();
  if (status.leader == raft::kNone || raft_.fenced()) {
    status.errors.push_back("etcdserver: no leader");
  }
  for (const etcdserverpb::AlarmMember& alarm : Alarms()) {
    status.errors.push_back(DescribeAlarm(alarm));
  }
  // A member with threads refreshes this in the background, so that no disk can block its status.
  if (!health_.started()) space_.guard().Refresh();
  std::string shortage = space_.Shortage();
  if (!shortage.empty()) status.errors.push_back(std::move(shortage));
  status.disk_free_bytes = space_.guard().usage().free_bytes();
  status.disk_free_inodes = space_.guard().usage().free_inodes();
  status.storage_version = versions_.snap_db().storage_version();
  status.downgrade_target = state_->membership().downgrade().target_version;
  return status;
}

}  // namespace kvorum::server
