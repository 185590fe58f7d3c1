#pragma once
// RecoveryRestart is what outlives a member that restarts within its process for
// `kvorumutl recover-quorum`: the request, and a front end that serves /livez meanwhile.

#include <memory>
#include <optional>

#include "api/api.h"
#include "features/recovery/quorum_recovery.h"

namespace kvorum::recovery {

struct RecoveryRestart {
  // Takes over the sockets of `front`, which is about to shut down.
  void ServeProbes(const server::Config& config, api::FrontEnd& front);
  // These finish the request, unless there is none.
  void Fail(const Status& error);
  void OnReady(server::Server& member);

  std::optional<ConfirmedRecovery> confirmed;
  std::unique_ptr<api::FrontEnd> probes;
};

}  // namespace kvorum::recovery
