#pragma once
// GoFlagSet: a command-line parser with the syntax of Go's flag package. -x and --x are equivalent.
// A value is given as "--x=v" or "--x v", but a boolean flag accepts only the first form. Parsing
// stops at "--" or at the first argument that is not a flag.
//
// As in Go, the first error stops parsing, and the messages are Go's.

#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"

namespace kvorum::flags {

class GoFlagSet {
 public:
  // Parses and stores a flag's value. An error's message is printed after the colon of Go's
  // message. The message of an Unimplemented status is the whole error, because the value is
  // well-formed.
  using Setter = std::function<Status(std::string_view)>;

  void Add(std::string_view name, bool is_bool, Setter set);

  struct Result {
    bool help = false;               // True for -h or -help, unless they are defined as flags.
    std::string error;               // Empty on success.
    std::vector<std::string> words;  // The arguments after the flags.
  };
  // `args` does not include the program name.
  Result Parse(const std::vector<std::string>& args) const;

 private:
  struct Flag {
    bool is_bool = false;
    Setter set;
  };
  std::map<std::string, Flag, std::less<>> flags_;
};

}  // namespace kvorum::flags
