#pragma once
// DiagnosticsService implements kvorumpb.Diagnostics, which etcd does not have. It responds from
// local state, so it works without a quorum.

#include "api/api.h"
#include "api/rpc/service.h"

namespace kvorum::api {

class DiagnosticsService final : public Service {
 public:
  // `certificates` may be empty.
  DiagnosticsService(const ServiceContext& context, CertificateSource certificates);

 private:
  Task<Reply> Describe(UnaryCall& call);

  const CertificateSource certificates_;
  const TimePoint started_ = std::chrono::steady_clock::now();
};

}  // namespace kvorum::api
