#pragma once
// Asks the operator a question on standard error, and reads the answer from standard input.

#include <absl/strings/ascii.h>
#include <poll.h>
#include <unistd.h>

#include <iostream>
#include <string>

namespace kvorum::cli {

// For a program that catches signals. Returns false as soon as `interrupted` returns true.
inline bool ConfirmUnlessInterrupted(const std::string& question, bool (*interrupted)()) {
  std::cerr << question << " [y/N] ";
  pollfd input = {.fd = STDIN_FILENO, .events = POLLIN};
  while (interrupted != nullptr && poll(&input, 1, /*timeout=*/100) <= 0) {
    if (!interrupted()) continue;
    std::cerr << "\n";
    return false;
  }
  std::string answer;
  std::getline(std::cin, answer);
  if (!std::cin.good()) std::cerr << "\n";  // The terminal has echoed no newline.
  absl::StripAsciiWhitespace(&answer);
  absl::AsciiStrToLower(&answer);
  return answer == "y" || answer == "yes";
}

inline bool ConfirmOnTerminal(const std::string& question) {
  return ConfirmUnlessInterrupted(question, nullptr);
}

}  // namespace kvorum::cli
