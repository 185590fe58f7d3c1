#include "cmd/kvorumutl/utl.h"

#include "cmd/cli/program.h"
#include "cmd/kvorumutl/commands/commands.h"

namespace kvorum::utl {
namespace {

std::string FileName(const std::string& path) { return path.substr(path.rfind('/') + 1); }

// Returns "etcdutl" if the program was invoked under that name, and "kvorumutl" otherwise.
std::string ProgramName(const std::vector<std::string>& words) {
  return !words.empty() && FileName(words[0]) == "etcdutl" ? "etcdutl" : "kvorumutl";
}

}  // namespace

int Run(const std::vector<std::string>& words, const cli::CommandContext& context) {
  return cli::RunProgram(EtcdutlCommands(ProgramName(words)), words, context);
}

}  // namespace kvorum::utl
