// Fuzzes the decoders of peer input: both stream formats, a single message, and the JSON in
// membership changes.
#include <algorithm>
#include <memory>
#include <string>
#include <vector>

#include "base/check.h"
#include "server/member.h"
#include "server/peer/codec/codec.h"
#include "server/peer/codec/stream_codec.h"
#include "tests/fuzz/target.h"

namespace kvorum::server::peer::peer_fuzz {
namespace {

constexpr MemberId kRemote(1);
constexpr MemberId kLocal(2);

// Decodes `stream` in chunks of `chunk` bytes, and returns the bytes of all its messages.
std::string Read(StreamKind kind, std::string_view stream, size_t chunk) {
  const std::unique_ptr<StreamDecoder> decoder = NewStreamDecoder(kind, kRemote, kLocal);
  std::vector<raft::Message> messages;
  while (!stream.empty()) {
    const Status status = decoder->Feed(stream.substr(0, chunk), &messages);
    CHECK(status.ok() || absl::IsInvalidArgument(status)) << status;
    if (!status.ok()) break;
    stream.remove_prefix(std::min(chunk, stream.size()));
  }
  std::string bytes;
  for (const raft::Message& message : messages) AppendMessage(&bytes, message);
  return bytes;
}

void ReadMessage(std::string_view bytes) {
  const StatusOr<raft::Message> message = DecodeMessage(bytes);
  if (!message.ok()) return;
  std::string again;
  AppendMessage(&again, *message);
  CHECK_EQ(again.size(), MessageSize(*message));
  CHECK_OK(DecodeMessage(again).status());
}

}  // namespace

KVORUM_FUZZ(peer, bytes) {
  for (const StreamKind kind : {StreamKind::kMessage, StreamKind::kMsgApp}) {
    CHECK(Read(kind, bytes, bytes.size() + 1) == Read(kind, bytes, 7));
  }
  ReadMessage(bytes);
  (void)DecodeEntry(bytes);
  if (const auto member = ParseMemberJson(bytes); member.ok()) {
    CHECK(ParseMemberJson(EncodeMemberJson(*member)).value() == *member);
  }
  (void)ParseConfChangeContext(bytes);
}

}  // namespace kvorum::server::peer::peer_fuzz
