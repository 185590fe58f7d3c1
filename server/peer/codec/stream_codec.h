#pragma once
// The two wire formats of Raft streams.
//
//   message stream: length (8 bytes, big-endian), raftpb.Message; repeated
//   msgapp stream:  00                                   link heartbeat
//                   01 count (length Entry)* commit      entries that continue the last append
//                   02 length Message                    any other append
//
// Count, length and commit are 8 bytes, big-endian. In the msgapp format, both ends track the term
// and last index of the previous append, and frame 01 omits the fields that follow from them. An
// encoder or decoder therefore belongs to one connection and must be discarded with it. For
// example:
//
//   02 {MsgApp term 3 logTerm 2 index 9, entries 10..11}  both ends are now at term 3, index 11
//   02 {MsgApp term 3 logTerm 3 index 11, entry 12}       continues at term 3, index 11, so it
//                                                         could also have been sent as 01
//   01 0 commit=12                                        MsgApp term 3 logTerm 3 index 12
//
// Not thread-safe. Follows etcd rafthttp/msgappv2_codec.go, msg_codec.go.

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "base/types.h"
#include "raft/types.h"

namespace kvorum::server::peer {

enum class StreamKind { kMessage, kMsgApp };

class StreamEncoder {
 public:
  virtual ~StreamEncoder() = default;
  virtual void Append(std::string* out, const raft::Message& message) = 0;
  virtual void AppendHeartbeat(std::string* out) = 0;
};
std::unique_ptr<StreamEncoder> NewStreamEncoder(StreamKind kind);

class StreamDecoder {
 public:
  virtual ~StreamDecoder() = default;

  // Consumes the next bytes of the connection, split at any position, and appends the completed
  // messages to `out`, except link heartbeats. After InvalidArgument the connection must be closed.
  // Buffers at most one frame of up to kMaxMessageBytes. Memory grows with the bytes received, not
  // with announced lengths.
  Status Feed(std::string_view bytes, std::vector<raft::Message>* out);

 protected:
  // `first_bytes` is the size of the first chunk passed to Take.
  explicit StreamDecoder(size_t first_bytes) : need_bytes_(first_bytes) {}
  // Consumes one chunk of exactly the requested size, and returns the size of the next.
  virtual StatusOr<size_t> Take(std::string_view chunk, std::vector<raft::Message>* out) = 0;

 private:
  size_t need_bytes_;
  std::string buffer_;  // An incomplete chunk.
};
// `remote` is the writer and `local` the reader. They become the sender and recipient of appends in
// the short form.
std::unique_ptr<StreamDecoder> NewStreamDecoder(StreamKind kind, MemberId remote, MemberId local);

}  // namespace kvorum::server::peer
