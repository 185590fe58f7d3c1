#pragma once
// DiagnosticsService implements kvorumpb.Diagnostics, which etcd does not have. It responds from
// local state, so it works without a quorum.

#include <functional>
#include <vector>

#include "api/rpc/service.h"
#include "features/health/setting_report.h"
#include "net/tls/inspect/expiry.h"
#include "server/conditions.h"
#include "server/extension/extensions.h"

namespace kvorum::health {

// Returns the member's certificates. It runs on any event loop and must not block.
using CertificateSource = std::function<std::vector<tls::CertificateInUse>()>;

class DiagnosticsService final : public api::Service {
 public:
  // `extensions` must outlive this object. `certificates` may be empty.
  DiagnosticsService(const api::ServiceContext& context, const server::Extensions& extensions,
                     CertificateSource certificates, SettingReport settings = {});

 private:
  api::Task<api::Reply> Describe(api::UnaryCall& call);
  // Tests the disks of an idle member. Returns the conditions of the writes that remain blocked.
  api::Task<std::vector<server::Condition>> TestDisks(api::UnaryCall& call);

  const server::Extensions& extensions_;
  const CertificateSource certificates_;
  const SettingReport settings_;
  const TimePoint started_ = std::chrono::steady_clock::now();
};

}  // namespace kvorum::health
