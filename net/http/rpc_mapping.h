#pragma once
// The HTTP forms of an RPC's status, stream and timeout, which the JSON gateway and `kvorumctl
// console` share. Follows grpc-gateway's runtime/errors.go and runtime/context.go.

#include <absl/strings/numbers.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/clock.h"
#include "base/json_string.h"
#include "base/status.h"
#include "base/strings.h"

namespace kvorum::http {

// With this header, status 403 replaces 401. The web console sends it, because a browser that
// receives 401 forgets its password for the Basic authentication of a reverse proxy. It also proves
// that a request is not cross-origin (api/http/access_policy.cc), so no preflight may allow it.
inline constexpr char kAvoid401Header[] = "x-console-avoid-401";

// Returns the HTTP status for a gRPC status code. Abseil's codes have the same values as gRPC's.
inline int HttpStatusOfRpc(absl::StatusCode code) {
  using absl::StatusCode;
  switch (code) {
    case StatusCode::kOk:
      return 200;
    case StatusCode::kCancelled:
      return 499;
    case StatusCode::kInvalidArgument:
    case StatusCode::kFailedPrecondition:
    case StatusCode::kOutOfRange:
      return 400;
    case StatusCode::kDeadlineExceeded:
      return 504;
    case StatusCode::kNotFound:
      return 404;
    case StatusCode::kAlreadyExists:
    case StatusCode::kAborted:
      return 409;
    case StatusCode::kPermissionDenied:
      return 403;
    case StatusCode::kUnauthenticated:
      return 401;
    case StatusCode::kResourceExhausted:
      return 429;
    case StatusCode::kUnimplemented:
      return 501;
    case StatusCode::kUnavailable:
      return 503;
    default:
      return 500;
  }
}

// Returns the JSON form of an error, such as {"code":5,"message":"..."}.
inline std::string RpcErrorJson(int code, std::string_view message) {
  std::string json = "{";
  if (code != 0) StrAppend(&json, "\"code\":", code);
  if (!message.empty()) {
    StrAppend(&json, code != 0 ? "," : "", "\"message\":");
    AppendJsonString(&json, message, JsonDialect::kProtobuf);
  }
  return json + "}";
}

// A stream has one line for each message, and a last line for its error.
inline std::string RpcResultLine(std::string_view json) {
  return StrCat("{\"result\":", json, "}\n");
}
inline std::string RpcErrorLine(int code, std::string_view message) {
  return StrCat("{\"error\":", RpcErrorJson(code, message), "}\n");
}

// Returns the duration of a timeout unit (H, M, S, m, u or n), or nullopt for any other character.
inline std::optional<Duration> GrpcTimeoutUnit(char unit) {
  switch (unit) {
    case 'H':
      return std::chrono::hours(1);
    case 'M':
      return std::chrono::minutes(1);
    case 'S':
      return std::chrono::seconds(1);
    case 'm':
      return std::chrono::milliseconds(1);
    case 'u':
      return std::chrono::microseconds(1);
    case 'n':
      return std::chrono::nanoseconds(1);
    default:
      return std::nullopt;
  }
}

// Parses a Grpc-Timeout header, and limits it to `longest` in both directions. Returns nullopt if
// the header is invalid.
inline std::optional<Duration> ParseTimeoutHeader(const std::string& text, Duration longest) {
  const std::optional<Duration> unit = text.empty() ? std::nullopt : GrpcTimeoutUnit(text.back());
  int64_t count = 0;
  if (!unit || !absl::SimpleAtoi(text.substr(0, text.size() - 1), &count)) return std::nullopt;
  const int64_t limit = longest / *unit;
  return *unit * std::clamp(count, -limit, limit);
}

}  // namespace kvorum::http
