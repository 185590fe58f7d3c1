#pragma once
// RpcAuditor records the reads, snapshots and denials of RPCs. It identifies the caller of each
// proposal, which AuditLog records when it is applied.

#include <string_view>

#include "api/rpc/rpc_observer.h"
#include "features/audit/audit_log.h"

namespace kvorum::audit {

class RpcAuditor final : public api::RpcObserver {
 public:
  // Both arguments must outlive the last RPC.
  RpcAuditor(AuditLog& log, const server::AuthStore& auth) : log_(log), auth_(auth) {}

  // These record a permitted read, if it overlaps an audited prefix.
  void OnRead(api::ObservedCall& call, std::string_view key, std::string_view range_end) override;
  void OnReadTxn(api::ObservedCall& call, const etcdserverpb::TxnRequest& txn) override;
  // Records the creation of a watch as a read or, depending on `error`, as a denial.
  void OnWatch(api::ObservedCall& call, std::string_view key, std::string_view range_end,
               server::Error error) override;
  void OnSnapshot(api::ObservedCall& call, Revision revision) override;
  void OnPropose(api::ObservedCall& call) override;
  // Records the RPC if `status` is a denial.
  void OnEnd(api::ObservedCall& call, const grpc::Status& status,
             const api::ByteBuffer& request) override;

 private:
  // Returns the result to record, or "" if `status` is not a denial.
  std::string_view DenialOf(const api::ObservedCall& call, const grpc::Status& status) const;

  AuditLog& log_;
  const server::AuthStore& auth_;
};

}  // namespace kvorum::audit
