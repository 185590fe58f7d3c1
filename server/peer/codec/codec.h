#pragma once
// Converts between raft::Message and its protobuf encoding (raftpb.Message) without an intermediate
// protobuf object. A payload is therefore copied only once: from the Raft log's buffer to the
// output, or from the input to its own buffer.
//
// The encoder writes non-zero fields, and always writes the type of a message or entry. For
// compatibility with older and newer peers, the decoder accepts fields in any order, skips unknown
// fields and treats missing fields as zero. It keeps a snapshot only in a kSnap message, because
// older peers send an empty one with every message.
//
// Threads: the functions are pure. Follows go.etcd.io/raft raftpb/raft.proto.

#include <cstddef>
#include <string>
#include <string_view>

#include "base/status.h"
#include "raft/types.h"

namespace kvorum::server::peer {

// Added to each entry's size when limits are checked, so that empty entries also count.
inline constexpr size_t kEntryOverheadBytes = 128;

size_t MessageSize(const raft::Message& message);
void AppendMessage(std::string* out, const raft::Message& message);
size_t EntrySize(const raft::Entry& entry);
void AppendEntry(std::string* out, const raft::Entry& entry);

// Returns InvalidArgument if `bytes` is malformed, or if its size plus the entry overhead exceeds
// kMaxMessageBytes. An unknown message type is decoded as kHup, which Raft drops if a peer sends
// it.
StatusOr<raft::Message> DecodeMessage(std::string_view bytes);
// Returns InvalidArgument if `bytes` is malformed or the entry type is unknown, because treating
// the entry as another type would be unsafe.
StatusOr<raft::Entry> DecodeEntry(std::string_view bytes);

// Returns true for a stream's keepalive message: a heartbeat with no sender and no recipient.
bool IsLinkHeartbeat(const raft::Message& message);

}  // namespace kvorum::server::peer
