#pragma once
// Encoder encodes WAL records as frames and maintains the checksum chain.
//
// The chain covers every record that was encoded, whether or not its frame was written. After a
// failed write, the encoder and its Wal are therefore unusable.
//
// Not thread-safe. Follows etcd server/storage/wal/encoder.go.

#include <array>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/raft_entry.h"
#include "wal/record_format.h"
#include "wal/wal.h"

namespace kvorum::wal {

class Encoder {
 public:
  // A frame's header, payload and padding, to be written consecutively. The payload is not copied,
  // so the frame is valid only while its source exists, and until the next call to the encoder.
  using Frame = std::array<std::string_view, 3>;

  // Continues the checksum chain from `crc`, which is 0 for a new WAL.
  explicit Encoder(uint32_t crc) : crc_(crc) {}

  // Returns the record that starts a segment, which repeats the running checksum.
  Frame CrcFrame();
  // Returns a checksum record that also carries a sync mark (wal/sync_mark.h).
  Frame SyncMarkFrame(uint64_t value);
  // `bytes` is an encoded etcdserverpb.Metadata.
  Frame MetadataFrame(std::string_view bytes);
  Frame EntryFrame(const LogEntry& entry);
  // REQUIRES: !state.empty().
  Frame StateFrame(const HardState& state);
  Frame SnapshotFrame(const WalSnapshot& snapshot);

 private:
  // The record's data is `fields`, which are copied, and then `payload`. `extension` holds encoded
  // fields of the record itself, and requires an empty `payload`.
  Frame RecordFrame(RecordType type, std::string_view fields, std::string_view payload,
                    std::string_view extension = {});

  uint32_t crc_;
  std::string head_;  // Header of the most recent frame.
};

// Returns `metadata` encoded as an etcdserverpb.Metadata.
std::string EncodeMetadata(const Metadata& metadata);

}  // namespace kvorum::wal
