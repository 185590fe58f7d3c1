#pragma once
// JsonFramer splits a request body, which arrives in chunks, into JSON values. It buffers one value
// at a time, without surrounding whitespace and up to a size limit. Not thread-safe.

#include <string>
#include <string_view>
#include <utility>

#include "net/protojson/json_scanner.h"

namespace kvorum::api {

class JsonFramer {
 public:
  enum class State { kMore, kValue, kError };

  explicit JsonFramer(size_t max_value_bytes) : max_value_bytes_(max_value_bytes) {}

  // Consumes bytes from the front of `*bytes`, up to the end of the next value.
  State Feed(std::string_view* bytes);
  // Call this at the end of the input. Returns kValue if that completes a value, kMore if only
  // whitespace remained, and otherwise kError.
  State End() { return ToState(scanner_.End()); }
  // Returns the size of the incomplete value.
  size_t held_bytes() const { return value_.size(); }
  // Returns the completed value. Call it once after each kValue.
  std::string TakeValue() { return std::exchange(value_, ""); }
  // These describe a kError, which is permanent. An oversized value is also a kError.
  bool too_large() const { return too_large_; }
  const std::string& error() const { return scanner_.error(); }

 private:
  static State ToState(protojson::JsonScanner::State state);

  const size_t max_value_bytes_;
  protojson::JsonScanner scanner_;
  std::string value_;
  bool too_large_ = false;
};

}  // namespace kvorum::api
