#pragma once
// Encoder: turns records into frames and keeps the checksum chain.
//
// The chain runs on over all records ever encoded, whether or not their frames were written: after
// a failed write an encoder is useless, as is its Wal.
//
// Not thread-safe. Follows etcd server/storage/wal/encoder.go.

#include <array>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/log_entry.h"
#include "wal/record_format.h"
#include "wal/wal.h"

namespace kvorum::wal {

class Encoder {
 public:
  // Head, payload and padding, to be written back to back. Valid until the encoder's next call, and
  // while what it was made of lives: the payload is not copied.
  using Frame = std::array<std::string_view, 3>;

  // Continues the chain from `crc`, which is 0 for a new log.
  explicit Encoder(uint32_t crc) : crc_(crc) {}

  // Head of a segment: repeats the chain's value.
  Frame CrcFrame();
  // A checksum record that also carries a sync mark (wal/sync_mark.h).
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
  std::string head_;  // of the last frame
};

// The bytes of an etcdserverpb.Metadata.
std::string EncodeMetadata(const Metadata& metadata);

}  // namespace kvorum::wal
