// kvorumutl, the offline tool.

#include <absl/synchronization/mutex.h>
#include <unistd.h>

#include <iostream>
#include <string>
#include <vector>

#include "base/clock.h"
#include "base/files/descriptor_limit.h"
#include "base/files/pinned_env.h"
#include "base/log/log.h"
#include "cmd/kvorumutl/utl.h"

int main(int argc, char** argv) {
  absl::SetMutexDeadlockDetectionMode(absl::OnDeadlockCycle::kIgnore);
  kvorum::RaiseDescriptorLimit();
  // Silences the libraries' log lines, which are useful only in a server.
  if (!kvorum::log::Configure({.level = kvorum::log::Level::kFatal}).ok()) return 1;
  // A command must stay in the directories that it has checked and locked.
  kvorum::PinnedEnv env([](const std::string&) { return true; });
  const kvorum::cli::CommandContext context{.env = &env,
                                            .clock = &kvorum::SystemClock(),
                                            .out = &std::cout,
                                            .err = &std::cerr,
                                            .err_is_terminal = isatty(STDERR_FILENO) != 0};
  const int code = kvorum::utl::Run(std::vector<std::string>(argv, argv + argc), context);
  std::cout.flush();
  const auto loss = env.FindLoss([](const std::string&, kvorum::PinnedEnv::Held held) {
    return held == kvorum::PinnedEnv::Held::kDirectory;
  });
  if (loss) {
    std::cerr << "Error: " << loss->ToString()
              << ". The command used only the directory that was there when it began.\n";
    if (code == 0) return kvorum::cli::kExitError;
  }
  return std::cout.good() ? code : kvorum::cli::kExitError;
}
