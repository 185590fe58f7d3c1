#pragma once
// The interface of the commands that contact a cluster.

#include <chrono>
#include <optional>

#include "base/clock.h"
#include "cmd/cli/command.h"
#include "cmd/kvorumctl/client/client.h"
#include "cmd/kvorumctl/client/host.h"

namespace kvorum::ctl {

enum class OutputFormat { kTable, kJson };

// The global flags and variables have been validated. The client is not connected yet.
struct OnlineInvocation {
  const cli::Invocation& invocation;
  const cli::CommandContext& context;
  const Host& host;
  Client& client;
  OutputFormat format;
};

using OnlineCommand = cli::Ending (*)(const OnlineInvocation&);

// Checks --timeout of a command that waits for the cluster. Returns nullopt if it is valid.
inline std::optional<cli::Ending> CheckWaitTimeout(Duration timeout) {
  if (timeout > Duration::zero() && timeout <= std::chrono::hours(48)) return std::nullopt;
  return cli::Ending{.code = cli::kExitBadArgs,
                     .error = "--timeout must be positive, and at most 48h"};
}

}  // namespace kvorum::ctl
