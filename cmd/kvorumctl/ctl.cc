#include "cmd/kvorumctl/ctl.h"

#include "cmd/cli/program.h"
#include "cmd/kvorumctl/commands/commands.h"

namespace kvorum::ctl {

int Run(const std::vector<std::string>& words, const Host& host,
        const cli::CommandContext& context) {
  return cli::RunProgram(KvorumctlCommands(host), words, context);
}

}  // namespace kvorum::ctl
