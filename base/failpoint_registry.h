#pragma once
// All failpoints of a process by name, and what a test may do to them. The texts of errors are
// gofail's.
//
// Any thread. Points are never destroyed, as threads pass them until the process ends.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/failpoint_terms.h"
#include "base/status.h"

namespace kvorum::failpoint {

class Point {
 public:
  // Does as its terms say; see Terms::Pass.
  std::optional<Value> Pass() { return is_on() ? terms()->Pass() : std::nullopt; }

  bool is_on() const { return is_on_.load(std::memory_order_acquire); }
  // The last ones set, also while the point is off; null before the first.
  std::shared_ptr<Terms> terms() const;
  // Passes under way are not ended.
  void Enable(std::shared_ptr<Terms> terms);
  void Disable() { is_on_.store(false, std::memory_order_release); }

 private:
  std::atomic<bool> is_on_ = false;
  mutable absl::Mutex mutex_;
  std::shared_ptr<Terms> terms_ ABSL_GUARDED_BY(mutex_);
};

// The point of that name, made at the first call.
Point& Register(std::string_view name);

// ---- For the macros of failpoint.h ----

template <size_t size>
struct Name {
  // NOLINTNEXTLINE(google-explicit-constructor): made from the literal between the angle brackets.
  consteval Name(const char (&literal)[size]) { std::copy_n(literal, size, text); }
  char text[size];
};
// Registered when the process starts: a point can be set before it is first passed.
template <Name name>
inline Point& point = Register(name.text);

std::optional<std::string> PassForText(Point& point);
void PassAside(Point& point, std::function<void()> next);

// ---- For tests ----

// "name=terms;name=terms". InvalidArgument for a list of another form, of which nothing counts;
// else as Enable for one after the other.
Status EnableAll(std::string_view list);
// NotFound: there is no such point. InvalidArgument: see Terms::Parse.
Status Enable(std::string_view name, std::string_view terms);
// NotFound, or FailedPrecondition if it is off already.
Status Disable(std::string_view name);
// The terms in force; errors as of Disable.
StatusOr<std::shared_ptr<Terms>> Find(std::string_view name);
// In order.
std::vector<std::string> Names();
bool AnyOn();

}  // namespace kvorum::failpoint
