// Compares the encoding with bytes that etcd v3.7 wrote: the first 0x118 bytes of a new
// single-member cluster's segment (checksum, metadata, snapshot, bootstrap configuration change,
// two hard states, and the term's empty entry).

#include "wal/encoder.h"

#include <absl/strings/escaping.h>

#include <boost/algorithm/hex.hpp>

#include "base/crc32c.h"
#include "base/strings.h"
#include "tests/wal/wal_fixture.h"
#include "wal/decoder.h"
#include "wal/replay.h"
#include "wal/sync_mark.h"

namespace kvorum::wal {
namespace {

constexpr char kReferenceHex[] =
    "04000000000000840804100000000000"
    "1e00000000000082080110d8828af205"
    "1a1408f6f8d7c1e394b4dc1d10b2a9da"
    "e0c4c985f62300000e00000000000082"
    "080510bfc5a4f0031a04080010000000"
    "6c00000000000084080210e0dc84f508"
    "1a62080110011801225a100018f6f8d7"
    "c1e394b4dc1d224c7b226964223a3231"
    "34313639313033353134303838313532"
    "362c227065657255524c73223a5b2268"
    "7474703a2f2f3132372e302e302e313a"
    "3332333830225d2c226e616d65223a22"
    "6e31227d000000001000000000000000"
    "080310eba3f1cd041a06080110001801"
    "1800000000000000080310dab1e2800a"
    "1a0e080210f6f8d7c1e394b4dc1d1801"
    "0e00000000000082080210a8fca4bc03"
    "1a04100218020000";
constexpr size_t kNoOpOffset = 0x100;  // The offset of the last record, the only Normal entry.

std::string ReferenceBytes() { return boost::algorithm::unhex(std::string(kReferenceHex)); }

const std::string kBootstrapChange =
    boost::algorithm::unhex(std::string("100018f6f8d7c1e394b4dc1d224c")) +
    R"({"id":2141691035140881526,"peerURLs":["http://127.0.0.1:32380"],"name":"n1"})";

LogEntry BootstrapEntry() {
  LogEntry entry = Entry(1, 1, kBootstrapChange);
  entry.type = EntryType::kConfChange;
  return entry;
}

std::string Joined(const Encoder::Frame& frame) { return StrCat(frame[0], frame[1], frame[2]); }

using EncoderTest = WalTest;

TEST_F(EncoderTest, DecodesTheReferenceSegment) {
  SetBytes(kFirstSegment, ReferenceBytes());
  const Replay replay = Read();
  EXPECT_EQ(replay.metadata, kMetadata);
  EXPECT_EQ(replay.hard_state, State(2, kMetadata.node.value(), 1));
  EXPECT_EQ(replay.entries, (std::vector{BootstrapEntry(), Entry(2, 2)}));
  EXPECT_TRUE(replay.snapshot_found);
}

TEST_F(EncoderTest, SameRecordsGiveTheReferenceBytes) {
  Encoder encoder(0);
  std::string bytes = Joined(encoder.CrcFrame());
  bytes += Joined(encoder.MetadataFrame(EncodeMetadata(kMetadata)));
  bytes += Joined(encoder.SnapshotFrame(WalSnapshot()));
  bytes += Joined(encoder.EntryFrame(BootstrapEntry()));
  bytes += Joined(encoder.StateFrame(State(1, 0, 1)));
  bytes += Joined(encoder.StateFrame(State(2, kMetadata.node.value(), 1)));
  EXPECT_EQ(absl::BytesToHexString(bytes),
            absl::BytesToHexString(ReferenceBytes().substr(0, kNoOpOffset)));
}

TEST_F(EncoderTest, NewLogWithoutSyncMarksStartsWithTheReferenceBytes) {
  auto wal = Create({.segment_bytes = 4096, .sync_marks = false});
  ASSERT_OK(wal->Save(State(1, 0, 1), std::vector{BootstrapEntry()}));
  ASSERT_OK(wal->Save(State(2, kMetadata.node.value(), 1), {}));
  EXPECT_EQ(wal->tail_bytes(), kNoOpOffset);
  EXPECT_EQ(absl::BytesToHexString(Bytes(kFirstSegment).substr(0, kNoOpOffset)),
            absl::BytesToHexString(ReferenceBytes().substr(0, kNoOpOffset)));
}

// Later releases must keep recognizing these bytes (wal/format.md, "Sync marks").
TEST_F(EncoderTest, SyncMarkHasTheDocumentedBytes) {
  const uint64_t value = SyncMarkValue(0x1122334455667788, 0x60);
  const std::string bytes = Joined(Encoder(0x3e0922bf).SyncMarkFrame(value));
  EXPECT_EQ(absl::BytesToHexString(bytes),
            "1200000000000086"
            "080410bfc5a4f003"
            "c13ee877665544332211000000000000");
  EXPECT_EQ(ParseSyncMark(bytes), value);
  EXPECT_EQ(ParseSyncMark(Joined(Encoder(0x3e0922bf).CrcFrame())), std::nullopt);
}

// The only difference from etcd is the leading `08 00`, which adds two bytes and changes the
// checksum.
TEST_F(EncoderTest, NormalEntryCarriesItsTypeExplicitly) {
  Encoder encoder(0);
  const std::string data = boost::algorithm::unhex(std::string("080010021802"));
  walpb::Record record;
  const std::string bytes = Joined(encoder.EntryFrame(Entry(2, 2)));
  ASSERT_TRUE(record.ParseFromString(
      bytes.substr(8, DecodeFrameWord(static_cast<uint8_t>(bytes[0])).record_bytes)));
  EXPECT_EQ(record.data(), data);
  EXPECT_EQ(record.crc(), Crc32c(0, data));
}

TEST_F(EncoderTest, SnapshotRecordWithConfStateHasTheReferenceBytes) {
  raftpb::ConfState conf_state;
  conf_state.add_voters(kMetadata.node.value());
  conf_state.set_auto_leave(false);
  Encoder encoder(0);
  const std::string bytes = Joined(
      encoder.SnapshotFrame({.index = Index(21), .term = Term(2), .conf_state = conf_state}));
  EXPECT_NE(
      bytes.find(boost::algorithm::unhex(std::string("081510021a0c08f6f8d7c1e394b4dc1d2800"))),
      std::string::npos);
}

TEST_F(EncoderTest, EveryFrameIsAlignedAndPaddedWithZeros) {
  for (size_t n = 0; n <= 40; ++n) {
    Encoder encoder(7);
    const std::string bytes = Joined(encoder.EntryFrame(Entry(1, 1, std::string(n, '\xff'))));
    EXPECT_EQ(bytes.size() % 8, 0u);
    uint64_t word;
    memcpy(&word, bytes.data(), sizeof(word));
    const FrameSize size = DecodeFrameWord(word);
    EXPECT_EQ(size.body_bytes() + 8, bytes.size());
    EXPECT_EQ(word >> 56, size.padding_bytes == 0 ? 0 : 0x80 | size.padding_bytes);
    EXPECT_EQ(bytes.substr(8 + size.record_bytes), std::string(size.padding_bytes, '\0'));
  }
}

TEST_F(EncoderTest, PayloadIsNotCopied) {
  const LogEntry entry = Entry(1, 1, "payload");
  EXPECT_EQ(Encoder(0).EntryFrame(entry)[1].data(), entry.data.view().data());
}

TEST_F(EncoderTest, ChecksumIsThePublishedPolynomial) {
  EXPECT_EQ(Crc32c(0, "123456789"), 0xe3069283u);
  EXPECT_EQ(Crc32c(0, "key"), 0x40a4756du);
}

}  // namespace
}  // namespace kvorum::wal
