// kvorumctl, the online tool.

#include <absl/synchronization/mutex.h>
#include <sys/ioctl.h>
#include <unistd.h>

#ifdef __SANITIZE_ADDRESS__
#include <sanitizer/lsan_interface.h>
#endif

#include <cstdlib>
#include <iostream>
#include <string>
#include <vector>

#include "base/clock.h"
#include "base/files/env.h"
#include "base/log/log.h"
#include "cmd/cli/confirm.h"
#include "cmd/kvorumctl/client/password_prompt.h"
#include "cmd/kvorumctl/ctl.h"

namespace {

int ScreenLines() {
  winsize size = {};
  return ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) == 0 ? size.ws_row : 0;
}

}  // namespace

int main(int argc, char** argv) {
  absl::SetMutexDeadlockDetectionMode(absl::OnDeadlockCycle::kIgnore);
  // Silences the libraries' log lines, which are useful only in a server.
  if (!kvorum::log::Configure({.level = kvorum::log::Level::kFatal}).ok()) return 1;
  kvorum::ctl::Host host{.read_password = kvorum::ctl::PromptForPassword,
                         .look_up_srv = kvorum::dial::LookUpSrv,
                         .screen_lines = ScreenLines};
  if (isatty(STDIN_FILENO) != 0) host.confirm = kvorum::cli::ConfirmOnTerminal;
  for (char** entry = environ; *entry != nullptr; ++entry) host.environment.emplace_back(*entry);
  const kvorum::cli::CommandContext context{.env = &kvorum::PosixEnv(),
                                            .clock = &kvorum::SystemClock(),
                                            .out = &std::cout,
                                            .err = &std::cerr,
                                            .err_is_terminal = isatty(STDERR_FILENO) != 0};
  const int code = kvorum::ctl::Run(std::vector<std::string>(argv, argv + argc), host, context);
  std::cout.flush();
#ifdef __SANITIZE_ADDRESS__
  __lsan_do_leak_check();
#endif
  // If one of gRPC's threads releases the last channel, gRPC shuts down on a detached thread. Exit
  // handlers could then free the state of OpenSSL while those threads use it.
  std::_Exit(std::cout.good() ? code : kvorum::cli::kExitError);
}
