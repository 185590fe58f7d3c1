#pragma once
// DiagnosticsService implements kvorumpb.Diagnostics, which etcd does not have. It responds from
// local state, so it works without a quorum.

#include "api/api.h"
#include "api/rpc/service.h"

namespace kvorum::health {

class DiagnosticsService final : public api::Service {
 public:
  // `certificates` may be empty.
  DiagnosticsService(const api::ServiceContext& context, api::CertificateSource certificates);

 private:
  api::Task<api::Reply> Describe(api::UnaryCall& call);

  const api::CertificateSource certificates_;
  const TimePoint started_ = std::chrono::steady_clock::now();
};

}  // namespace kvorum::health
