#include "server/apply/backend_applier.h"

#include <utility>

#include "server/apply/range.h"
#include "server/apply/txn.h"
#include "server/fatal.h"
#include "server/metrics.h"

namespace kvorum::server {
namespace {

template <typename T>
T OrDie(StatusOr<T> result) {
  if (!result.ok())
    Fatal("failed to read the backend while applying an entry", {{"error", result.status()}});
  return *std::move(result);
}

void OrDie(const Status& status) {
  if (!status.ok())
    Fatal("failed to read the backend while applying an entry", {{"error", status}});
}

}  // namespace

BackendApplier::BackendApplier(StoreSlot& store, Lessor& lessor, AlarmStore& alarms)
    : slot_(store),
      lessor_(lessor),
      alarms_(alarms),
      lease_exists_([&lessor](LeaseId id) { return lessor.Exists(id); }) {}

ApplyResult BackendApplier::Apply(const etcdserverpb::InternalRaftRequest& request,
                                  const ApplyContext& context) {
  switch (context.kind) {
    case RequestKind::kPut:
      return Put(request.put(), context.want_response);
    case RequestKind::kDeleteRange:
      return DeleteRange(request.delete_range(), context.want_response);
    case RequestKind::kTxn:
      return Txn(request.txn(), context.want_response);
    case RequestKind::kCompaction:
      return Compact(request.compaction());
    case RequestKind::kLeaseGrant:
      return LeaseGrant(request.lease_grant());
    case RequestKind::kLeaseRevoke:
      return LeaseRevoke(request.lease_revoke());
    case RequestKind::kLeaseCheckpoint:
      return LeaseCheckpoint(request.lease_checkpoint());
    case RequestKind::kAlarm:
      return Alarm(request.alarm());
    // Only etcd members propose these. They change nothing, and no local request waits for them.
    case RequestKind::kRange:
    case RequestKind::kWithoutEffect:
      return {};
    default:
      Fatal("no applier handles this request type", {{"kind", FieldNameOf(request)}});
  }
}

ApplyResult BackendApplier::Put(const etcdserverpb::PutRequest& request, bool want_response) {
  mvcc::WriteTxn txn = store().Begin();
  WriteTxnView view(store(), txn);
  const Error error = OrDie(CheckPut(request, view, lease_exists_));
  if (error != Error::kOk) {
    txn.End();  // Counts its reads in the metrics.
    return {.error = error};
  }
  etcdserverpb::PutResponse response;
  OrDie(DoPut(request, want_response, txn, &response));
  txn.End();
  return {.response = std::move(response)};
}

ApplyResult BackendApplier::DeleteRange(const etcdserverpb::DeleteRangeRequest& request,
                                        bool want_response) {
  mvcc::WriteTxn txn = store().Begin();
  etcdserverpb::DeleteRangeResponse response;
  OrDie(DoDeleteRange(request, want_response, txn, &response));
  txn.End();
  return {.response = std::move(response)};
}

ApplyResult BackendApplier::Txn(const etcdserverpb::TxnRequest& request, bool want_response) {
  mvcc::WriteTxn txn = store().Begin();
  etcdserverpb::TxnResponse response;
  const Error error =
      OrDie(ApplyTxn(request, want_response, store(), txn, lease_exists_, &response));
  txn.End();  // A rejected txn changes nothing, but its reads count in the metrics.
  if (error != Error::kOk) return {.error = error};
  return {.response = std::move(response)};
}

ApplyResult BackendApplier::Compact(const etcdserverpb::CompactionRequest& request) {
  const Error error = FromStore(store().Compact(Revision(request.revision())));
  if (error != Error::kOk) return {.error = error};
  etcdserverpb::CompactionResponse response;
  response.mutable_header()->set_revision(store().current_revision().value());
  return {.response = std::move(response)};
}

ApplyResult BackendApplier::LeaseGrant(const etcdserverpb::LeaseGrantRequest& request) {
  const LeaseGrantResult granted = lessor_.Grant(LeaseId(request.id()), request.ttl(), rows());
  if (granted.error != Error::kOk) return {.error = granted.error};
  leases_granted_total.Add();
  lease_ttl_seconds.Observe(static_cast<double>(granted.ttl_seconds));
  etcdserverpb::LeaseGrantResponse response;
  response.mutable_header()->set_revision(store().current_revision().value());
  response.set_id(request.id());
  response.set_ttl(granted.ttl_seconds);
  return {.response = std::move(response)};
}

// Deletes all keys of the lease in one revision, in key order.
ApplyResult BackendApplier::LeaseRevoke(const etcdserverpb::LeaseRevokeRequest& request) {
  LeaseRevokeResult revoked = lessor_.Revoke(LeaseId(request.id()), rows());
  if (revoked.error != Error::kOk) return {.error = revoked.error};
  leases_revoked_total.Add();
  mvcc::WriteTxn txn = store().Begin();
  for (const std::string& key : revoked.keys) OrDie(txn.DeleteRange({.key = key}).status());
  etcdserverpb::LeaseRevokeResponse response;
  response.mutable_header()->set_revision(txn.End().value());
  for (const auto& settled : revoked.waiting) settled();
  return {.response = std::move(response), .revoked_keys = std::move(revoked.keys)};
}

ApplyResult BackendApplier::LeaseCheckpoint(const etcdserverpb::LeaseCheckpointRequest& request) {
  for (const etcdserverpb::LeaseCheckpoint& checkpoint : request.checkpoints()) {
    lessor_.Checkpoint(LeaseId(checkpoint.id()), checkpoint.remaining_ttl(), rows());
  }
  return {};
}

ApplyResult BackendApplier::Alarm(const etcdserverpb::AlarmRequest& request) {
  etcdserverpb::AlarmResponse response;
  response.mutable_header()->set_revision(store().current_revision().value());
  const MemberId member(request.memberid());
  const size_t active = alarms_.Get(request.alarm()).size();
  const auto fill_response = [&] {
    etcdserverpb::AlarmMember* const alarm = response.add_alarms();
    alarm->set_memberid(request.memberid());
    alarm->set_alarm(request.alarm());
  };
  switch (request.action()) {
    case etcdserverpb::AlarmRequest::GET:
      for (auto& alarm : alarms_.Get(request.alarm())) *response.add_alarms() = std::move(alarm);
      break;
    case etcdserverpb::AlarmRequest::ACTIVATE:
      if (request.alarm() == etcdserverpb::NONE) break;
      LOG_WARN("alarm raised", {"alarm", etcdserverpb::AlarmType_Name(request.alarm())},
               {"from", HexId(member)});
      alarms_.Activate(member, request.alarm(), rows());
      fill_response();
      break;
    case etcdserverpb::AlarmRequest::DEACTIVATE:
      if (alarms_.Deactivate(member, request.alarm(), rows())) fill_response();
      break;
    // An action from a later release has no effect on members that do not know it.
    default:
      return {.error = Error::kUnimplemented};
  }
  return {.response = std::move(response),
          .alarms_unchanged = alarms_.Get(request.alarm()).size() == active};
}

}  // namespace kvorum::server
