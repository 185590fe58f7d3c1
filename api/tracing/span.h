#pragma once
// A trace consists of spans, each a timed step of an RPC.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "base/clock.h"

namespace kvorum::api {

// 16 bytes, big-endian. All zeros means no trace.
struct TraceId {
  uint64_t high = 0;
  uint64_t low = 0;
  bool operator==(const TraceId&) const = default;
};
using SpanId = uint64_t;  // 0: none

struct Span {
  // Longer strings are truncated, because a key may be as long as a request.
  static constexpr size_t kMaxTextBytes = 1024;

  using Value = std::variant<std::string, int64_t, bool>;
  struct Attribute {
    std::string_view key;  // Must have static storage duration.
    Value value;
  };

  template <typename T>
  void Set(std::string_view key, T value) {
    Attribute& added = attributes.emplace_back();
    added.key = key;
    added.value = std::move(value);
  }

  std::string name;
  SpanId id = 0;
  SpanId parent = 0;
  TimePoint begin;
  TimePoint end;
  std::vector<Attribute> attributes;
  bool is_call = false;              // True for an RPC's root span, false for a step in it.
  bool has_remote_parent = false;    // The parent is the client's span.
  std::optional<std::string> error;  // Set if the RPC failed because of the server.
};

// Finished spans of one trace.
struct EndedSpans {
  TraceId trace;
  std::vector<Span> spans;
  std::string trace_state;  // The client's tracestate header, which every span repeats.
};

// Receives finished spans. Implementations must be thread-safe and must not block.
class SpanSink {
 public:
  virtual ~SpanSink() = default;
  virtual void Take(EndedSpans spans) = 0;
};

}  // namespace kvorum::api
