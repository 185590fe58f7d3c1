// Fuzzes the WAL reader, both with the raw input as a segment and with the checksums corrected,
// because the reader stops at a bad checksum.
#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/check.h"
#include "base/crc32c.h"
#include "proto/record.pb.h"
#include "tests/fuzz/target.h"
#include "tests/testing/fault_env.h"
#include "wal/decoder.h"
#include "wal/replay.h"

namespace kvorum::wal::wal_fuzz {
namespace {

std::string WithGoodChecksums(std::string_view segment) {
  std::string good;
  uint32_t crc = 0;
  while (segment.size() > kFrameWordBytes) {
    const FrameSize size = DecodeFrameWord(ReadLittleEndian64(segment));
    segment.remove_prefix(kFrameWordBytes);
    const size_t bytes = std::min<uint64_t>(size.record_bytes, segment.size());
    walpb::Record record;
    if (!record.ParseFromArray(segment.data(), static_cast<int>(bytes))) break;
    if (record.type() != static_cast<int64_t>(RecordType::kCrc)) crc = Crc32c(crc, record.data());
    record.set_crc(crc);
    const std::string body = record.SerializeAsString();
    const FrameSize own_size = FrameSizeFor(body.size());
    AppendLittleEndian64(&good, EncodeFrameWord(own_size));
    good += body + std::string(own_size.padding_bytes, '\0');
    segment.remove_prefix(std::min<uint64_t>(size.body_bytes(), segment.size()));
  }
  return good;
}

void Read(std::string_view segment) {
  FaultEnv env;
  CHECK_OK(env.WriteFile("/segment", segment));
  const auto file = env.Open("/segment", OpenMode::kRead);
  CHECK_OK(file.status());
  std::vector<DecoderInput> inputs = {
      {.name = "segment", .file = file->get(), .size = segment.size()}};
  Decoder decoder(std::move(inputs));
  ReplayedLog log;
  const Status status = ReplayRecords(decoder, WalSnapshot(), &log);
  CHECK(status.ok() || absl::IsDataLoss(status) || IsUnexpectedEof(status)) << status;
  CHECK_LE(decoder.valid_bytes(), segment.size());
  size_t bytes = 0;
  uint64_t index = 0;
  for (const LogEntry& entry : log.replay.entries) {
    CHECK_EQ(entry.index.value(), ++index);
    bytes += entry.data.size();
  }
  CHECK_LE(bytes, segment.size());
}

}  // namespace

KVORUM_FUZZ(wal, bytes) {
  Read(bytes);
  Read(WithGoodChecksums(bytes));
}

}  // namespace kvorum::wal::wal_fuzz
