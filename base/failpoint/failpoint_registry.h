#pragma once
// The registry of the process's failpoints, and the functions with which tests control them. Error
// messages match gofail's.
//
// Everything is thread-safe. Points are never destroyed, because threads evaluate them until the
// process exits.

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

#include "base/failpoint/failpoint_terms.h"
#include "base/status.h"

namespace kvorum::failpoint {

class Point {
 public:
  // Evaluates the failpoint if it is enabled. See Terms::Pass.
  std::optional<Value> Pass() { return is_on() ? terms()->Pass() : std::nullopt; }

  bool is_on() const { return is_on_.load(std::memory_order_acquire); }
  // Returns the most recent terms, even if the point is disabled, or null if it was never enabled.
  std::shared_ptr<Terms> terms() const;
  // Neither of these interrupts an evaluation that is in progress.
  void Enable(std::shared_ptr<Terms> terms);
  void Disable() { is_on_.store(false, std::memory_order_release); }

 private:
  std::atomic<bool> is_on_ = false;
  mutable absl::Mutex mutex_;
  std::shared_ptr<Terms> terms_ ABSL_GUARDED_BY(mutex_);
};

// Returns the point with this name, creating it on the first call.
Point& Register(std::string_view name);

// ---- For the macros of failpoint.h ----

template <size_t size>
struct Name {
  // NOLINTNEXTLINE(google-explicit-constructor): made from the literal between the angle brackets.
  consteval Name(const char (&literal)[size]) { std::copy_n(literal, size, text); }
  char text[size];
};
// Registers the point at process startup, so that it can be enabled before it is first reached.
template <Name name>
inline Point& point = Register(name.text);

std::optional<std::string> PassForText(Point& point);
void PassAside(Point& point, const std::function<void()>& next);

// ---- For tests ----

// Calls Enable for each element of "name=terms;name=terms" in order. Returns InvalidArgument, and
// enables nothing, if the list does not have that form.
Status EnableAll(std::string_view list);
// Returns NotFound for an unknown point, and InvalidArgument if Terms::Parse rejects the terms.
Status Enable(std::string_view name, std::string_view terms);
// Returns NotFound for an unknown point, and FailedPrecondition if it is already disabled.
Status Disable(std::string_view name);
// Returns the point's active terms, or the same errors as Disable.
StatusOr<std::shared_ptr<Terms>> Find(std::string_view name);
// Returns the names of all points, sorted.
std::vector<std::string> Names();
bool AnyOn();

}  // namespace kvorum::failpoint
