#pragma once
// CallAudit is the audit log's view of one RPC. It exists only with --audit-log.
//
// Service passes it the final status of every RPC, so a new method's denials are recorded without
// code of its own. Handlers report their reads, and attach NewCaller to their proposals, which the
// server records when it applies them (features/audit/audit_log.h). Used by one thread at a time.

#include <memory>
#include <string>
#include <string_view>

#include "api/transport/call_context.h"
#include "api/wire/errors.h"
#include "api/wire/wire.h"
#include "server/server.h"

namespace kvorum::audit {

class CallAudit {
 public:
  // All arguments must outlive this object. REQUIRES: the server has an audit log.
  CallAudit(server::Server* server, const api::CallContext* context, std::string_view service,
            std::string_view method)
      : server_(*server), context_(*context), service_(service), method_(method) {}

  // Returns the client as it has been identified so far.
  std::shared_ptr<const server::Caller> NewCaller();

  // These set what a denial names, for RPCs whose request is no longer available at their end.
  void SetKeys(std::string_view key, std::string_view range_end, bool writes = false);
  void SetLease(int64_t lease) { lease_ = lease; }

  // These record a permitted read, if it overlaps an audited prefix.
  void OnRead(std::string_view key, std::string_view range_end);
  void OnRead(const etcdserverpb::RangeRequest& range) { OnRead(range.key(), range.range_end()); }
  void OnRead(const etcdserverpb::TxnRequest& txn);
  // Records the creation of a watch as a read or, depending on `error`, as a denial.
  void OnWatch(std::string_view key, std::string_view range_end, server::Error error);
  void OnBackup(Revision revision);
  // Records the RPC if `status` is a denial. `request` is empty if it is not available.
  void OnEnd(const grpc::Status& status, const api::ByteBuffer& request = {});

 private:
  // Returns the result to record, or "" if `status` is not a denial.
  std::string_view DenialOf(const grpc::Status& status) const;

  server::Server& server_;
  const api::CallContext& context_;
  const std::string_view service_;
  const std::string_view method_;
  std::shared_ptr<const server::Caller> caller_;  // The last result of NewCaller.
  bool denial_recorded_ = false;                  // Set if an earlier caller's denial was recorded.
  std::string key_;
  std::string range_end_;
  bool writes_ = false;
  int64_t lease_ = 0;
};

// Returns the value of ProposalWaiter::caller for a UnaryCall or a StreamCall.
template <typename Call>
std::shared_ptr<const server::Caller> CallerOf(const Call& call) {
  return call.audit == nullptr ? nullptr : call.audit->NewCaller();
}

}  // namespace kvorum::audit
