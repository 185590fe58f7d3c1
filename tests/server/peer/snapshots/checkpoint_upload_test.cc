// Tests the sender's side of the checkpoint transfer, its encoding and its rate limit.

#include "server/peer/snapshots/checkpoint_upload.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <memory>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/crc32c.h"
#include "server/peer/codec/checkpoint_codec.h"
#include "server/peer/snapshots/send_rate.h"
#include "tests/testing/expect_ok.h"

namespace kvorum::server::peer {
namespace {

using UploadKind = CheckpointResult::Kind;

class TwoFileSource final : public CheckpointSource {
 public:
  StatusOr<CheckpointOffer> Open() override {
    CheckpointOffer offer{
        .message = {.type = raft::MessageType::kSnap, .to = MemberId(2)},
        .origin = 7,
        .files = {{.name = "1.sst", .bytes = 10}, {.name = "2.sst", .bytes = 10}}};
    raft::Snapshot snapshot;
    snapshot.metadata.index = Index(5);
    offer.message.snapshot = std::make_shared<const raft::Snapshot>(snapshot);
    return offer;
  }
  StatusOr<std::string> Read(size_t file, uint64_t offset, size_t max_bytes) override {
    RETURN_IF_ERROR(error);
    return std::string(file == 0 ? "0123456789" : "abcdefghij").substr(offset, max_bytes);
  }

  Status error;
};

// A recipient that stores one byte at a time, behind a link that breaks.
class BreakingChannel final : public UploadChannel {
 public:
  StatusOr<http::Reply> Get(std::string_view /*path*/) override { return formats; }
  StatusOr<http::Reply> Post(std::string_view path, const std::string& /*envelope*/,
                             const Body& rest) override {
    if (path == kCheckpointOfferPath) {
      const uint64_t first = std::min<uint64_t>(stored.size(), 10);
      return http::Reply{.status = offer_status,
                         .body = EncodeOffsets({first, stored.size() - first})};
    }
    for (size_t i = 0; i < bytes_per_connection; ++i) {
      ASSIGN_OR_RETURN(const std::string byte, rest(1));
      if (byte.empty()) return http::Reply{.status = files_status};
      stored += byte;
    }
    return absl::UnavailableError("connection reset");
  }
  bool Pause(Duration /*duration*/) override { return ++pauses != cancelled_at; }

  http::Reply formats;
  int offer_status = 200;
  int files_status = 204;
  size_t bytes_per_connection = 100;
  int cancelled_at = 0;
  std::string stored;
  int pauses = 0;
};

TEST(CheckpointUploadTest, ResumesForAsLongAsItMakesProgress) {
  TwoFileSource source;
  BreakingChannel channel;
  channel.bytes_per_connection = 1;
  const CheckpointResult result = UploadCheckpoint(channel, source);
  EXPECT_EQ(result.kind, UploadKind::kSent);
  EXPECT_EQ(channel.stored, "0123456789abcdefghij");
  EXPECT_EQ(result.sent_bytes, 20u);
  EXPECT_EQ(channel.pauses, 20);
}

TEST(CheckpointUploadTest, GivesUpWithoutProgressOrWhenCancelled) {
  TwoFileSource source;
  BreakingChannel dead;
  dead.bytes_per_connection = 0;
  EXPECT_EQ(UploadCheckpoint(dead, source).kind, UploadKind::kFailed);
  EXPECT_EQ(dead.pauses, kMaxFruitlessAttempts - 1);
  BreakingChannel cancelled;
  cancelled.bytes_per_connection = 3;
  cancelled.cancelled_at = 2;
  EXPECT_EQ(UploadCheckpoint(cancelled, source).kind, UploadKind::kInterrupted);
  EXPECT_EQ(cancelled.stored, "012345");
}

TEST(CheckpointUploadTest, ReportsWhyItHasFailed) {
  const auto outcome = [](const Status& offer, const Status& files, const Status& read) {
    TwoFileSource source;
    source.error = read;
    BreakingChannel channel;
    if (!offer.ok()) channel.offer_status = CheckpointErrorStatus(offer);
    if (!files.ok()) channel.files_status = CheckpointErrorStatus(files);
    return UploadCheckpoint(channel, source).kind;
  };
  const Status ok;
  EXPECT_EQ(outcome(absl::ResourceExhaustedError(""), ok, ok), UploadKind::kNoSpace);
  EXPECT_EQ(outcome(absl::AbortedError(""), ok, ok), UploadKind::kFailed);
  EXPECT_EQ(outcome(ok, absl::DataLossError(""), ok), UploadKind::kRejected);
  EXPECT_EQ(outcome(ok, ok, absl::UnavailableError("")), UploadKind::kUnreadable);
  EXPECT_EQ(outcome(ok, ok, absl::AbortedError("")), UploadKind::kInterrupted);
}

TEST(CheckpointUploadTest, NegotiatesTheFormat) {
  const auto accepts = [](int status, const char* body) {
    BreakingChannel channel;
    channel.formats = {.status = status, .body = body};
    return AcceptsCheckpoints(channel);
  };
  EXPECT_TRUE(accepts(200, "2\n1\n").value());
  EXPECT_FALSE(accepts(200, "12\n").value());
  EXPECT_FALSE(accepts(404, "1\n").value());
  EXPECT_CODE(kUnavailable, accepts(502, ""));
}

TEST(CheckpointCodecTest, RejectsMalformedOffers) {
  const CheckpointOffer offer = TwoFileSource().Open().value();
  const std::string bytes = EncodeOffer(offer);
  EXPECT_EQ(EncodeOffer(DecodeOffer(bytes).value()), bytes);
  for (size_t i = 0; i < bytes.size(); ++i) {
    std::string flipped = bytes;
    flipped[i] ^= 1;
    EXPECT_CODE(kInvalidArgument, DecodeOffer(flipped));
  }
  for (size_t size = 0; size < bytes.size() - 8; ++size) {
    const std::string cut = bytes.substr(0, size);
    EXPECT_CODE(kInvalidArgument, DecodeOffer(cut + BigEndian64(Crc32c(0, cut))));
  }
  std::vector<CheckpointOffer> invalid(6, offer);
  invalid[0].files.clear();
  invalid[1].files.resize(kMaxCheckpointFiles + 1);
  invalid[2].files[0].offset = 11;
  invalid[3].files[0].bytes = UINT64_MAX;
  invalid[4].files[0].name.assign(65, 'x');
  invalid[5].message.type = raft::MessageType::kApp;
  for (const CheckpointOffer& one : invalid) {
    EXPECT_CODE(kInvalidArgument, DecodeOffer(EncodeOffer(one)));
  }
}

TEST(CheckpointCodecTest, OffsetsMustFitTheOffer) {
  CheckpointOffer offer = TwoFileSource().Open().value();
  for (const std::vector<uint64_t>& offsets : {std::vector<uint64_t>{1}, {1, 11}, {1, 1, 1}}) {
    EXPECT_CODE(kInvalidArgument, DecodeOffsets(EncodeOffsets(offsets), &offer));
  }
  EXPECT_OK(CheckOffsets(offer, {0, 0}));
  ASSERT_OK(DecodeOffsets(EncodeOffsets({10, 3}), &offer));
  EXPECT_OK(CheckOffsets(offer, {10, 3}));
  EXPECT_CODE(kAborted, CheckOffsets(offer, {10, 4}));
}

TEST(SendRateTest, SpacesChunksAndEarnsNoCreditWhileIdle) {
  using std::chrono::seconds;
  SendRate rate(1 << 20);
  const TimePoint start = TimePoint() + seconds(100);
  EXPECT_EQ(rate.Reserve(2 << 20, start), start);
  EXPECT_EQ(rate.Reserve(1 << 20, start), start + seconds(2));
  EXPECT_EQ(rate.Reserve(1 << 20, start + seconds(60)), start + seconds(60));
  EXPECT_EQ(rate.Reserve(1 << 20, start + seconds(60)), start + seconds(61));
  EXPECT_LE(rate.chunk_bytes() * kMaxOutgoingSnapshots, 1u << 20);
  SendRate unlimited(0);
  unlimited.Reserve(1 << 30, start);
  EXPECT_EQ(unlimited.Reserve(1, start), start);
}

}  // namespace
}  // namespace kvorum::server::peer
