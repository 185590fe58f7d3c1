#pragma once
// Checked Protobuf serialization and parsing. tests/tidy bans the unchecked library calls.
//
// Protobuf cannot handle a message of 2 GiB or more: SerializeAsString() then returns an empty
// string, which is a valid message with default values, and ParseFromArray() takes its size as an
// int. These are templates so that base/ does not depend on Protobuf.

#include <cstddef>
#include <cstdint>
#include <limits>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>

#include "base/check.h"

namespace kvorum {

inline constexpr size_t kMaxProtobufBytes = std::numeric_limits<int32_t>::max();

// A client may nest this many txns inside a txn. The limit bounds the stack of every function that
// recurses over a request. etcd's default --max-txn-ops allows 127.
inline constexpr int kMaxNestedTxns = 500;
// Each level adds an operation and a txn. The other four messages are the outer txn and the deepest
// part of a response: an operation, a range and its record.
inline constexpr int kMaxMessageDepth = 2 * kMaxNestedTxns + 4;

// Returns the encoding of `message`, or nullopt if it exceeds kMaxProtobufBytes.
template <typename Message>
[[nodiscard]] std::optional<std::string> TrySerialize(const Message& message) {
  const size_t size = message.ByteSizeLong();
  if (size > kMaxProtobufBytes) return std::nullopt;
  std::string bytes(size, '\0');
  std::ignore = message.SerializeWithCachedSizesToArray(reinterpret_cast<uint8_t*>(bytes.data()));
  return bytes;
}

// Returns the encoding of a message whose size is known to be bounded, and aborts if it exceeds
// kMaxProtobufBytes. Use TrySerialize if a client, a peer or the stored data determines the size.
template <typename Message>
[[nodiscard]] std::string SerializeBounded(const Message& message) {
  std::optional<std::string> bytes = TrySerialize(message);
  CHECK(bytes.has_value()) << "a Protobuf message exceeds 2 GiB";
  return *std::move(bytes);
}

// Replaces *message. Returns false if `bytes` are malformed or exceed kMaxProtobufBytes.
template <typename Message>
[[nodiscard]] bool ParseMessage(std::string_view bytes, Message* message) {
  return bytes.size() <= kMaxProtobufBytes &&
         message->ParseFromArray(bytes.data(), static_cast<int>(bytes.size()));
}

}  // namespace kvorum
