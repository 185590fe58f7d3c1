#pragma once
// Expected failures are returned as absl::Status or absl::StatusOr, and these macros propagate
// them. Violated invariants use CHECK (base/check.h). Errors that clients see are enums of their
// module.

#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include <string_view>
#include <utility>

namespace kvorum {

using absl::Status;
using absl::StatusOr;

// Returns `status` with "context: " prefixed to its message, keeping its code and payloads. An OK
// status is returned unchanged.
Status WithContext(const Status& status, std::string_view context);

}  // namespace kvorum

#define KVORUM_CONCAT_INNER(a, b) a##b
#define KVORUM_CONCAT(a, b) KVORUM_CONCAT_INNER(a, b)

// RETURN_IF_ERROR(expr) returns the status of `expr` from the enclosing function unless it is OK.
// RETURN_IF_ERROR(expr, "opening segment") also adds a context.
#define RETURN_IF_ERROR(expr, ...)                                                        \
  do {                                                                                    \
    ::absl::Status kvorum_status_ = (expr);                                               \
    if (!kvorum_status_.ok()) {                                                           \
      return ::kvorum::status_internal::Annotate(std::move(kvorum_status_) __VA_OPT__(, ) \
                                                     __VA_ARGS__);                        \
    }                                                                                     \
  } while (false)

// ASSIGN_OR_RETURN(auto x, expr) assigns the value of a StatusOr to x, or returns its error from
// the enclosing function.
#define ASSIGN_OR_RETURN(lhs, expr) \
  KVORUM_ASSIGN_OR_RETURN_IMPL(KVORUM_CONCAT(kvorum_statusor_, __LINE__), lhs, expr)
#define KVORUM_ASSIGN_OR_RETURN_IMPL(tmp, lhs, expr) \
  auto tmp = (expr);                                 \
  if (!tmp.ok()) return std::move(tmp).status();     \
  lhs = std::move(tmp).value()

namespace kvorum::status_internal {
inline Status Annotate(Status status) { return status; }
inline Status Annotate(const Status& status, std::string_view context) {
  return WithContext(status, context);
}
}  // namespace kvorum::status_internal
