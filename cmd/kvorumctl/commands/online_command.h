#pragma once
// The interface of the commands that contact a cluster.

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

}  // namespace kvorum::ctl
