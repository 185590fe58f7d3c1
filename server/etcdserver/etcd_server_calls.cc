// EtcdServer's request handlers, which either forward a request to a stage or serve it directly.

#include <algorithm>
#include <utility>

#include "base/log/log.h"
#include "base/strings.h"
#include "server/apply/range.h"
#include "server/apply/txn.h"
#include "server/etcdserver/etcd_server.h"
#include "server/exit_on_corruption.h"
#include "server/metrics.h"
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

void EtcdServer::Refuse(const etcdserverpb::InternalRaftRequest& request, Error malformed,
                        TimePoint deadline, ProposalWaiter* waiter) {
  proposer_.Refuse(request, malformed, deadline, waiter);
}

bool EtcdServer::ReadIndexNow() {
  const std::optional<Index> point = raft_.sole_voter_read_point();
  return point && apply_.applied() >= *point && !stopped_.load(std::memory_order_relaxed);
}

void EtcdServer::ReadIndex(TimePoint deadline, Waiter* waiter) {
  JoinReadRound(deadline, waiter, ReadIndexQueue::Until::kApplied);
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

Error EtcdServer::OnReadFault(const Status& status) {
  ExitIfStoreDamaged(status);
  LOG_ERROR("failed to read the backend", {"error", status});
  return Error::kInternal;
}

namespace {

class RangeMeter {
 public:
  void Count(bool success) const { CountRange(success, std::chrono::steady_clock::now() - begin_); }

 private:
  const TimePoint begin_ = std::chrono::steady_clock::now();
};

auto RangesOf(const mvcc::Store& store) {
  return [&store](const mvcc::KeyRange& range, const mvcc::RangeOptions& options) {
    return store.Range(range, options);
  };
}

}  // namespace

Error EtcdServer::Range(const etcdserverpb::RangeRequest& request, RangeResult* result) {
  const std::shared_ptr<mvcc::Store> store = state_->store().GetReadable();
  if (store == nullptr) return Error::kRebuilding;
  const auto read = [&](const mvcc::KeyRange& range, const mvcc::RangeOptions& options) {
    return page_counts_.Range(RangesOf(*store), range, options);
  };
  const RangeMeter meter;
  const StatusOr<Error> error = ExecuteRange(request, read, result);
  meter.Count(error.ok() && *error == Error::kOk);
  return error.ok() ? *error : OnReadFault(error.status());
}

std::optional<Error> EtcdServer::RangeInMemory(const etcdserverpb::RangeRequest& request,
                                               RangeResult* result) {
  const std::shared_ptr<mvcc::Store> store = state_->store().GetReadable();
  if (store == nullptr) return Error::kRebuilding;
  const RangeMeter meter;
  std::optional<mvcc::RangeResult> found = store->TryRangeInMemory(
      {.key = request.key(), .end = request.range_end()}, StoreOptionsOf(request));
  if (!found) return std::nullopt;
  const Error error = FromStore(found->error);
  if (error == Error::kOk) FinishRange(request, *std::move(found), result);
  meter.Count(error == Error::kOk);
  return error;
}

Error EtcdServer::RangeChunk(const etcdserverpb::RangeRequest& request, bool with_count,
                             RangeResult* result) {
  const std::shared_ptr<mvcc::Store> store = state_->store().GetReadable();
  if (store == nullptr) return Error::kRebuilding;
  const auto read = [&](const mvcc::KeyRange& range, mvcc::RangeOptions options) {
    options.uncounted = !with_count;
    return page_counts_.Range(RangesOf(*store), range, options);
  };
  const StatusOr<Error> error = ExecuteRange(request, read, result);
  return error.ok() ? *error : OnReadFault(error.status());
}

std::optional<mvcc::RangeSize> EtcdServer::MeasureRange(const mvcc::KeyRange& range,
                                                        const mvcc::RangeOptions& options,
                                                        int64_t max_keys) {
  const std::shared_ptr<mvcc::Store> store = state_->store().GetReadable();
  if (store == nullptr) return mvcc::RangeSize();
  return store->MeasureRange(range, options, max_keys);
}

Error EtcdServer::ReadOnlyTxn(const etcdserverpb::TxnRequest& request,
                              etcdserverpb::TxnResponse* response) {
  const std::shared_ptr<mvcc::Store> store = state_->store().GetReadable();
  if (store == nullptr) return Error::kRebuilding;
  const StatusOr<Error> error = ReadTxn(request, *store, response);
  return error.ok() ? *error : OnReadFault(error.status());
}

std::optional<Error> EtcdServer::ReadOnlyTxnInMemory(const etcdserverpb::TxnRequest& request,
                                                     etcdserverpb::TxnResponse* response) {
  const std::shared_ptr<mvcc::Store> store = state_->store().GetReadable();
  if (store == nullptr) return Error::kRebuilding;
  return ReadTxnInMemory(request, *store, response);
}

Error EtcdServer::HashKv(Revision revision, etcdserverpb::HashKVResponse* response) {
  const std::shared_ptr<mvcc::Store> store = state_->store().GetReadable();
  if (store == nullptr) return Error::kRebuilding;
  const StatusOr<mvcc::HashKvResult> hash = store->HashKv(revision);
  if (!hash.ok()) return OnReadFault(hash.status());
  if (hash->error != mvcc::Error::kNone) return FromStore(hash->error);
  response->mutable_header()->set_revision(hash->current.value());
  response->set_hash(hash->hash);
  response->set_hash_revision(hash->hashed.value());
  response->set_compact_revision(hash->compacted.value());
  return Error::kOk;
}

Error EtcdServer::Hash(etcdserverpb::HashResponse* response) {
  const std::shared_ptr<mvcc::Store> store = state_->store().GetReadable();
  if (store == nullptr) return Error::kRebuilding;
  const StatusOr<mvcc::HashResult> hash = store->Hash();
  if (!hash.ok()) return OnReadFault(hash.status());
  response->mutable_header()->set_revision(hash->current.value());
  response->set_hash(hash->hash);
  return Error::kOk;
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

std::vector<etcdserverpb::AlarmMember> EtcdServer::Alarms() {
  return state_->alarms().Get(etcdserverpb::NONE);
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
  status.db_size_quota_bytes =
      config_.quota_backend_bytes == 0 ? kDefaultQuotaBytes : config_.quota_backend_bytes;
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
  status.storage_version = versions_.downgrade_files().storage_version();
  status.downgrade_target = state_->membership().downgrade().target_version;
  return status;
}

}  // namespace kvorum::server
