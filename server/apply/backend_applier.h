#pragma once
// BackendApplier applies requests to the store, the leases and the alarms. Each request is at most
// one store transaction, so it consumes one revision if it changes keys and none otherwise. Its
// writes to other buckets go into the same batch. A storage failure is fatal, because the request
// may be partly applied by then. Follows etcd server/etcdserver/apply/backend.go.

#include "mvcc/store/store.h"
#include "server/alarm/alarm_store.h"
#include "server/apply/applier.h"
#include "server/apply/key_ops.h"
#include "server/lease/lessor.h"
#include "server/state/store_slot.h"

namespace kvorum::server {

class BackendApplier : public Applier {
 public:
  // All must outlive this.
  BackendApplier(StoreSlot& store, Lessor& lessor, AlarmStore& alarms);

  ApplyResult Apply(const etcdserverpb::InternalRaftRequest& request,
                    const ApplyContext& context) override;

 private:
  ApplyResult Put(const etcdserverpb::PutRequest& request, bool want_response);
  ApplyResult DeleteRange(const etcdserverpb::DeleteRangeRequest& request, bool want_response);
  ApplyResult Txn(const etcdserverpb::TxnRequest& request, bool want_response);
  ApplyResult Compact(const etcdserverpb::CompactionRequest& request);
  ApplyResult LeaseGrant(const etcdserverpb::LeaseGrantRequest& request);
  ApplyResult LeaseRevoke(const etcdserverpb::LeaseRevokeRequest& request);
  ApplyResult LeaseCheckpoint(const etcdserverpb::LeaseCheckpointRequest& request);
  ApplyResult Alarm(const etcdserverpb::AlarmRequest& request);
  // Returning a reference is safe, because only this thread replaces the store.
  mvcc::Store& store() { return *slot_.Get(); }
  mvcc::Batch& rows() { return store().backend().batch(); }

  StoreSlot& slot_;
  Lessor& lessor_;
  AlarmStore& alarms_;
  const LeaseExists lease_exists_;
};

}  // namespace kvorum::server
