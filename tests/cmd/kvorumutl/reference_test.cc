// Generates the commands and flags in docs/kvorumutl.md.

#include <gtest/gtest.h>

#include "cmd/kvorumutl/commands/commands.h"
#include "tests/cmd/cli/command_reference.h"
#include "tests/testing/generated.h"

namespace kvorum::utl {
namespace {

TEST(UtlReferenceTest, TheGeneratedCommandsAreCurrent) {
  ExpectGeneratedToEnd(KVORUM_SOURCE_DIR "/docs/kvorumutl.md", "from the help texts. -->\n",
                       cli::CommandReference(EtcdutlCommands("kvorumutl")).text());
}

}  // namespace
}  // namespace kvorum::utl
