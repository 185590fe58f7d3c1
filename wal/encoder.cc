#include "wal/encoder.h"

#include "base/bytes.h"
#include "base/check.h"
#include "base/crc32c.h"
#include "base/serialize.h"
#include "proto/etcdserver.pb.h"
#include "proto/record.pb.h"
#include "wal/sync_mark.h"

namespace kvorum::wal {
namespace {

constexpr char kPadding[kFrameWordBytes] = {};

// Protobuf tags: field number << 3 | wire type (0 varint, 2 length-delimited).
constexpr char kRecordType = 0x08, kRecordCrc = 0x10, kRecordData = 0x1a;
constexpr char kEntryType = 0x08, kEntryTerm = 0x10, kEntryIndex = 0x18, kEntryData = 0x22;
constexpr char kStateTerm = 0x08, kStateVote = 0x10, kStateCommit = 0x18;

// Encodes up to four varint fields without allocating, because every entry needs two such buffers.
class Fields {
 public:
  void Add(char tag, uint64_t v) {
    bytes_[size_++] = tag;
    for (; v >= 0x80; v >>= 7) bytes_[size_++] = static_cast<char>(v | 0x80);
    bytes_[size_++] = static_cast<char>(v);
  }
  std::string_view view() const { return {bytes_, size_}; }

 private:
  static constexpr size_t kFieldsMax = 4, kFieldBytesMax = 11;
  char bytes_[kFieldsMax * kFieldBytesMax];
  size_t size_ = 0;
};

}  // namespace

Encoder::Frame Encoder::CrcFrame() { return RecordFrame(RecordType::kCrc, {}, {}); }

// The mark comes last, so that the type and the checksum share one 8-byte word, which a power cut
// cannot tear. Readers do not expect a checksum record with a torn checksum.
Encoder::Frame Encoder::SyncMarkFrame(uint64_t value) {
  std::string field(kSyncMarkTag);
  AppendLittleEndian64(&field, value);
  return RecordFrame(RecordType::kCrc, {}, {}, field);
}

Encoder::Frame Encoder::MetadataFrame(std::string_view bytes) {
  return RecordFrame(RecordType::kMetadata, {}, bytes);
}

Encoder::Frame Encoder::EntryFrame(const LogEntry& entry) {
  Fields head;
  head.Add(kEntryType, static_cast<uint64_t>(entry.type));
  head.Add(kEntryTerm, entry.term.value());
  head.Add(kEntryIndex, entry.index.value());
  if (!entry.data.empty()) head.Add(kEntryData, entry.data.size());
  return RecordFrame(RecordType::kEntry, head.view(), entry.data.view());
}

Encoder::Frame Encoder::StateFrame(const HardState& state) {
  CHECK(!state.empty());
  Fields data;
  data.Add(kStateTerm, state.term.value());
  data.Add(kStateVote, state.vote.value());
  data.Add(kStateCommit, state.commit.value());
  return RecordFrame(RecordType::kState, data.view(), {});
}

Encoder::Frame Encoder::SnapshotFrame(const WalSnapshot& snapshot) {
  walpb::Snapshot message;
  message.set_index(snapshot.index.value());
  message.set_term(snapshot.term.value());
  if (snapshot.conf_state) *message.mutable_conf_state() = *snapshot.conf_state;
  return RecordFrame(RecordType::kSnapshot, SerializeBounded(message), {});
}

Encoder::Frame Encoder::RecordFrame(RecordType type, std::string_view fields,
                                    std::string_view payload, std::string_view extension) {
  crc_ = Crc32c(Crc32c(crc_, fields), payload);

  Fields record_header;
  record_header.Add(kRecordType, static_cast<uint64_t>(type));
  record_header.Add(kRecordCrc, crc_);
  const size_t data_bytes = fields.size() + payload.size();
  if (data_bytes > 0) record_header.Add(kRecordData, data_bytes);

  const FrameSize size = FrameSizeFor(record_header.view().size() + data_bytes + extension.size());
  head_.clear();
  AppendLittleEndian64(&head_, EncodeFrameWord(size));
  head_ += record_header.view();
  head_ += fields;
  head_ += extension;
  return {head_, payload, std::string_view(kPadding, size.padding_bytes)};
}

std::string EncodeMetadata(const Metadata& metadata) {
  etcdserverpb::Metadata message;
  message.set_nodeid(metadata.node.value());
  message.set_clusterid(metadata.cluster.value());
  return SerializeBounded(message);
}

}  // namespace kvorum::wal
