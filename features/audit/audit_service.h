#pragma once
// AuditService implements kvorumpb.Audit, which etcd does not have. It reads local files, so it
// works without a quorum.

#include "api/rpc/service.h"
#include "base/threads/worker_pool.h"

namespace kvorum::api {

class AuditService final : public Service {
 public:
  explicit AuditService(const ServiceContext& context);

 private:
  static constexpr size_t kMaxQueuedSearches = 16;

  Task<Reply> Search(UnaryCall& call);

  // One thread runs all searches, so they cannot occupy the read pool or more than one CPU.
  WorkerPool searches_{kMaxQueuedSearches};
};

}  // namespace kvorum::api
