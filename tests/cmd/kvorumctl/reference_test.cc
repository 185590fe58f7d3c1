// Generates the commands and flags in docs/kvorumctl.md.

#include <gtest/gtest.h>

#include "cmd/kvorumctl/commands/commands.h"
#include "tests/cmd/cli/command_reference.h"
#include "tests/testing/generated.h"

namespace kvorum::ctl {
namespace {

TEST(CtlReferenceTest, TheGeneratedCommandsAreCurrent) {
  const Host host;
  ExpectGeneratedToEnd(KVORUM_SOURCE_DIR "/docs/kvorumctl.md", "from the help texts. -->\n",
                       cli::CommandReference(KvorumctlCommands(host)).text());
}

}  // namespace
}  // namespace kvorum::ctl
