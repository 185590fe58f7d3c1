#pragma once
// The interface of the commands that contact a cluster.

#include "cli/command.h"
#include "ctl/client/client.h"
#include "ctl/client/host.h"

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
