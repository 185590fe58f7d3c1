#pragma once
// AuditService implements kvorumpb.Audit, which etcd does not have. It reads local files, so it
// works without a quorum.

#include "api/rpc/service.h"
#include "base/threads/worker_pool.h"

namespace kvorum::audit {

class AuditLog;

class AuditService final : public api::Service {
 public:
  // `log` is null without --audit-log.
  AuditService(const api::ServiceContext& context, AuditLog* log);

 private:
  static constexpr size_t kMaxQueuedSearches = 16;

  api::Task<api::Reply> Search(api::UnaryCall& call);

  AuditLog* const log_;
  // One thread runs all searches, so they cannot occupy the read pool or more than one CPU.
  WorkerPool searches_{kMaxQueuedSearches};
};

}  // namespace kvorum::audit
