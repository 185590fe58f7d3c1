#pragma once
// Asks the operator a question on standard error, and reads the answer from standard input.

#include <absl/strings/ascii.h>

#include <iostream>
#include <string>

namespace kvorum::cli {

inline bool ConfirmOnTerminal(const std::string& question) {
  std::cerr << question << " [y/N] ";
  std::string answer;
  std::getline(std::cin, answer);
  if (!std::cin.good()) std::cerr << "\n";  // The terminal has echoed no newline.
  absl::StripAsciiWhitespace(&answer);
  absl::AsciiStrToLower(&answer);
  return answer == "y" || answer == "yes";
}

}  // namespace kvorum::cli
