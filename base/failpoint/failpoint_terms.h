#pragma once
// Terms specify, in gofail's notation, what a failpoint does when a thread reaches it.
//
//   terms   = term { "->" term }
//   term    = { count "*" | percentage "%" } action [ "(" value ")" ]
//   action  = "off" | "return" | "sleep" | "panic" | "print" | "break"
//   value   = a string in double quotes, without escapes | an integer | "true" | "false" | nothing
//
// Each evaluation (a "pass") runs the first term whose count is not exhausted and whose random
// percentage test succeeds. For example, with `2*sleep(100)->10.5%panic`, the first two passes
// sleep for 100 ms, and each later pass panics with a probability of 10.5%.
//
//   return(value)  Gives the value to the code at the failpoint, which may ignore it.
//   sleep(100)     Sleeps for 100 ms. sleep("1.5s") accepts a Go duration.
//   panic          Exits immediately with code 2, like a Go panic, with no further writes or
//                  responses.
//   print          Prints a line to standard output.
//   break          Starts gdb on this process and waits three seconds for it to attach.
//
// Unlike in gofail (github.com/etcd-io/gofail), a percentage may be an integer, and a sleep without
// a duration is a parse error instead of being ignored.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "base/clock.h"
#include "base/random.h"
#include "base/status.h"

namespace kvorum::failpoint {

using Value = std::variant<std::monostate, std::string, int64_t, bool>;

enum class Action { kOff, kReturn, kSleep, kPanic, kPrint, kBreak };

// A count ("3*") or a probability ("10.5%").
struct Modifier {
  int64_t passes_left = 0;
  std::optional<double> percentage;  // If set, passes_left is unused.
};

struct Term {
  std::vector<Modifier> modifiers;  // The term runs only if all of them allow it.
  Action action = Action::kOff;
  Value value;
  Duration sleep;
};

class Terms {
 public:
  // Parses the terms of the failpoint `name`. Returns InvalidArgument with gofail's message.
  static StatusOr<std::shared_ptr<Terms>> Parse(std::string_view name, std::string_view text);
  Terms(std::string_view name, std::string_view text, std::vector<Term> terms);

  // Evaluates the terms once, and returns the value if the action is `return`. Calls are
  // serialized, so a sleep also blocks other threads that reach the failpoint.
  std::optional<Value> Pass();

  const std::string& text() const { return text_; }
  // Returns the number of evaluations that ran a term.
  int64_t count() const { return count_.load(std::memory_order_relaxed); }

 private:
  bool Agree(std::vector<Modifier>& modifiers) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  std::optional<Value> Act(const Term& term) const;

  const std::string name_;
  const std::string text_;
  std::atomic<int64_t> count_ = 0;
  absl::Mutex mutex_;
  std::vector<Term> terms_ ABSL_GUARDED_BY(mutex_);
  const std::unique_ptr<Random> random_ ABSL_GUARDED_BY(mutex_);
};

// Delays all `panic` actions until the returned guard is destroyed, so that the request that
// enables one receives its response first.
std::shared_ptr<const void> HoldUpPanics();

}  // namespace kvorum::failpoint
