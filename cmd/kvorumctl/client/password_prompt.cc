#include "cmd/kvorumctl/client/password_prompt.h"

#include <termios.h>
#include <unistd.h>

#include <csignal>
#include <cstdio>
#include <iterator>

namespace kvorum::ctl {
namespace {

constexpr size_t kPasswordBytesMax = 64 << 10;
constexpr int kFatalSignals[] = {SIGHUP, SIGINT, SIGQUIT, SIGTERM};

termios saved_terminal;

void RestoreTerminal() { tcsetattr(STDIN_FILENO, TCSANOW, &saved_terminal); }

void RestoreTerminalAndRaise(int number) {
  RestoreTerminal();
  std::signal(number, SIG_DFL);
  std::raise(number);
}

// Reads single bytes, so that the rest of stdin remains for the command.
StatusOr<std::string> ReadPasswordLine() {
  std::string line;
  char c = 0;
  while (read(STDIN_FILENO, &c, 1) == 1 && c != '\n') {
    if (line.size() == kPasswordBytesMax) {
      return absl::InvalidArgumentError("the password is too long");
    }
    line += c;
  }
  if (line.empty() && c != '\n') return absl::InvalidArgumentError("no password on standard input");
  if (line.ends_with('\r')) line.pop_back();
  return line;
}

}  // namespace

StatusOr<std::string> PromptForPassword() {
  if (tcgetattr(STDIN_FILENO, &saved_terminal) != 0) return ReadPasswordLine();
  sighandler_t previous[std::size(kFatalSignals)];
  for (size_t i = 0; i < std::size(kFatalSignals); ++i) {
    previous[i] = std::signal(kFatalSignals[i], RestoreTerminalAndRaise);
  }
  termios silent = saved_terminal;
  silent.c_lflag &= ~static_cast<tcflag_t>(ECHO);
  tcsetattr(STDIN_FILENO, TCSANOW, &silent);
  std::fputs("Password: ", stderr);
  StatusOr<std::string> password = ReadPasswordLine();
  std::fputs("\n", stderr);
  RestoreTerminal();
  for (size_t i = 0; i < std::size(kFatalSignals); ++i) std::signal(kFatalSignals[i], previous[i]);
  return password;
}

}  // namespace kvorum::ctl
