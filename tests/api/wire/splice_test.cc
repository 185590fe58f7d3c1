#include "api/wire/splice.h"

#include <google/protobuf/util/message_differencer.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "api/wire/wire.h"

namespace kvorum::api {
namespace {

mvccpb::KeyValue KeyValue(const std::string& key, size_t value_bytes) {
  mvccpb::KeyValue kv;
  kv.set_key(key);
  kv.set_value(std::string(value_bytes, 'v'));
  kv.set_create_revision(2);
  kv.set_mod_revision(3);
  kv.set_version(2);
  return kv;
}

etcdserverpb::ResponseHeader Header() {
  etcdserverpb::ResponseHeader header;
  header.set_cluster_id(1);
  header.set_revision(77);
  return header;
}

etcdserverpb::RangeResponse Rest() {
  etcdserverpb::RangeResponse rest;
  *rest.mutable_header() = Header();
  rest.set_more(true);
  rest.set_count(1234567);
  return rest;
}

// Returns records with values of these sizes, and adds them to `message`.
std::vector<mvcc::Row> Rows(const std::vector<size_t>& value_bytes,
                            etcdserverpb::RangeResponse* message) {
  std::vector<mvcc::Row> rows;
  for (const size_t size : value_bytes) {
    const mvccpb::KeyValue kv = KeyValue("k" + std::to_string(size), size);
    *message->add_kvs() = kv;
    rows.emplace_back().bytes = SharedBytes(kv.SerializeAsString());
  }
  return rows;
}

TEST(SpliceTest, ShortRangeResponseMatchesProtobuf) {
  etcdserverpb::RangeResponse expected = Rest();
  const std::vector<mvcc::Row> rows = Rows({0, 1, 127, 128, 20000, 5}, &expected);
  EXPECT_EQ(EncodeRangeResponse(Rest(), rows).ToString(), expected.SerializeAsString());
  EXPECT_EQ(EncodeRangeResponse({}, {}).ToString(), "");
}

// Covers sizes on both sides of the zero-copy threshold, and records that span slices.
TEST(RangeEncoderTest, ConcatenatedChunksMatchProtobuf) {
  ResponseBudget budget{1 << 20};
  ResponseBudget::Reservation reservation(nullptr);
  reservation.Force(&budget);
  RangeEncoder encoder(&reservation);
  etcdserverpb::RangeResponse expected = Rest();
  encoder.Add(Rows({0, 1, 127, 128, 300000, 20000, 16000, 5}, &expected));
  encoder.Add({});
  encoder.Add(Rows(std::vector<size_t>(100, 9000), &expected));
  encoder.Add(Rows({17000, 17001}, &expected));
  EXPECT_EQ(encoder.row_bytes(), expected.ByteSizeLong() - Rest().ByteSizeLong());
  const ByteBuffer message = encoder.RangeResponse(Rest());
  EXPECT_EQ(message.ToString(), expected.SerializeAsString());
}

TEST(RangeEncoderTest, WrapsAStreamChunk) {
  ResponseBudget budget{1 << 20};
  ResponseBudget::Reservation reservation(nullptr);
  reservation.Force(&budget);
  for (const size_t size : {0, 100, 40000}) {
    etcdserverpb::RangeStreamResponse expected;
    RangeEncoder middle(&reservation);
    middle.Add(Rows({size}, expected.mutable_range_response()));
    EXPECT_EQ(middle.RangeStreamResponse({}).ToString(), expected.SerializeAsString());
    *expected.mutable_range_response() = Rest();
    RangeEncoder last(&reservation);
    last.Add(Rows({size}, expected.mutable_range_response()));
    EXPECT_EQ(last.RangeStreamResponse(Rest()).ToString(), expected.SerializeAsString());
  }
}

TEST(RangeEncoderTest, SharesLargeRecordsAndReleasesRecordsIncrementally) {
  ResponseBudget budget{1 << 20};
  ResponseBudget::Reservation reservation(nullptr);
  reservation.Force(&budget);
  RangeEncoder encoder(&reservation);
  etcdserverpb::RangeResponse expected;
  std::vector<mvcc::Row> rows = Rows({100000, 10}, &expected);
  const std::string_view where = rows[0].bytes.view();
  encoder.Add(std::move(rows));
  const ByteBuffer message = encoder.RangeResponse({});
  const auto shows = [where](const Slice& slice) { return slice.view().data() == where.data(); };
  EXPECT_TRUE(std::any_of(message.slices().begin(), message.slices().end(), shows));
}

TEST(RangeEncoderTest, BytesAreChargedUntilTheLastReferenceIsGone) {
  ResponseBudget budget{1 << 20};
  ResponseBudget::Reservation reservation(nullptr);
  reservation.Force(&budget);
  etcdserverpb::RangeResponse expected;
  ByteBuffer message;
  {
    RangeEncoder encoder(&reservation);
    encoder.Add(Rows({300000, 1000, 1000}, &expected));
    EXPECT_EQ(budget.held_bytes(), static_cast<int64_t>(encoder.row_bytes()));
    message = encoder.RangeResponse({});
  }
  EXPECT_EQ(budget.held_bytes(), static_cast<int64_t>(expected.ByteSizeLong()));
  auto slices = message.TakeSlices();
  // Keeps the records after the shared one, and the tail.
  slices.erase(slices.begin(), slices.end() - 2);
  EXPECT_LT(budget.held_bytes(), 3000);
  EXPECT_GT(budget.held_bytes(), 2000);
  slices.clear();
  EXPECT_EQ(budget.held_bytes(), 0);
}

mvcc::WatchEvent PutEvent(const std::string& key, size_t value_bytes) {
  mvcc::WatchEvent event;
  event.kv = SharedBytes(KeyValue(key, value_bytes).SerializeAsString());
  return event;
}

TEST(SpliceTest, WatchResponseMatchesProtobuf) {
  mvcc::WatchResponse response;
  response.watch_id = -1;
  response.canceled = true;
  response.compact_revision = Revision(9);
  response.cancel_reason = "why";
  response.events.push_back(PutEvent("a", 200));
  response.events.push_back(PutEvent("b", 1));
  response.events[1].is_delete = true;
  response.events[1].prev_kv = response.events[0].kv;

  etcdserverpb::WatchResponse expected;
  *expected.mutable_header() = Header();
  expected.set_watch_id(-1);
  expected.set_canceled(true);
  expected.set_compact_revision(9);
  expected.set_cancel_reason("why");
  *expected.add_events()->mutable_kv() = KeyValue("a", 200);
  mvccpb::Event* event = expected.add_events();
  event->set_type(mvccpb::Event::DELETE);
  *event->mutable_kv() = KeyValue("b", 1);
  *event->mutable_prev_kv() = KeyValue("a", 200);

  const auto chunks = EncodeWatchResponse(Header(), response, 1 << 20);
  ASSERT_EQ(chunks.size(), 1u);
  EXPECT_EQ(chunks[0].ToString(), expected.SerializeAsString());
}

TEST(SpliceTest, WatchResponsesShareLargeRows) {
  for (const bool ends_with_large_row : {false, true}) {
    mvcc::WatchResponse response;
    etcdserverpb::WatchResponse expected;
    *expected.mutable_header() = Header();
    const size_t last_bytes = ends_with_large_row ? kSharedRowBytes : 1;
    for (const size_t bytes : {size_t{1}, kSharedRowBytes, size_t{1}, last_bytes}) {
      response.events.push_back(PutEvent("k", bytes));
      *expected.add_events()->mutable_kv() = KeyValue("k", bytes);
    }
    response.events[1].prev_kv = response.events[1].kv;
    *expected.mutable_events(1)->mutable_prev_kv() = KeyValue("k", kSharedRowBytes);

    const auto chunks = EncodeWatchResponse(Header(), response, 1 << 20);
    ASSERT_EQ(chunks.size(), 1u);
    const char* const row = response.events[1].kv.view().data();
    const auto is_row = [row](const Slice& slice) { return slice.view().data() == row; };
    EXPECT_EQ(std::ranges::count_if(chunks[0].slices(), is_row), 2);
    response.events.clear();
    EXPECT_EQ(chunks[0].ToString(), expected.SerializeAsString());
  }
}

TEST(SpliceTest, FragmentsStayBelowTheLimitAndAreFlagged) {
  mvcc::WatchResponse response;
  for (int i = 0; i < 10; ++i) response.events.push_back(PutEvent("k", 100));
  response.events.push_back(PutEvent("large", 5000));
  response.events.push_back(PutEvent("k", 100));
  EXPECT_EQ(EncodeWatchResponse(Header(), response, 600).size(), 1u) << "not asked for";
  response.may_fragment = true;
  const auto chunks = EncodeWatchResponse(Header(), response, 600);
  ASSERT_GT(chunks.size(), 3u);
  int events = 0;
  for (size_t i = 0; i < chunks.size(); ++i) {
    etcdserverpb::WatchResponse chunk;
    ASSERT_TRUE(chunk.ParseFromString(chunks[i].ToString()));
    EXPECT_TRUE(chunks[i].size() < 600 || chunk.events_size() == 1);
    EXPECT_EQ(chunk.fragment(), i + 1 < chunks.size());
    EXPECT_EQ(chunk.header().revision(), 77);
    events += chunk.events_size();
  }
  EXPECT_EQ(events, 12);
}

TEST(SpliceTest, NeverSplitsAnEvent) {
  mvcc::WatchResponse response;
  response.may_fragment = true;
  response.events.push_back(PutEvent("large", 5000));
  EXPECT_EQ(EncodeWatchResponse(Header(), response, 600).size(), 1u);
}

TEST(WireTest, ParsesMessagesFromSeveralSlices) {
  const mvccpb::KeyValue kv = KeyValue("key", 100);
  const std::string bytes = kv.SerializeAsString();
  ByteBuffer chunks(bytes.substr(0, 7));
  chunks.Append(Slice());
  chunks.Append(Slice(bytes.substr(7)));
  const ByteBuffer whole = Encode(kv);
  for (const ByteBuffer* const buffer : {&whole, &std::as_const(chunks)}) {
    mvccpb::KeyValue parsed;
    ASSERT_TRUE(Decode(*buffer, &parsed).ok());
    EXPECT_TRUE(google::protobuf::util::MessageDifferencer::Equals(kv, parsed));
  }
}

TEST(WireTest, AcceptsAnEmptyMessage) {
  mvccpb::KeyValue parsed = KeyValue("left over", 1);
  ASSERT_TRUE(Decode(ByteBuffer(), &parsed).ok());
  EXPECT_TRUE(parsed.key().empty());
}

TEST(WireTest, ParseAndSizeErrorsMatchEtcd) {
  mvccpb::KeyValue parsed;
  const ByteBuffer garbage(std::string("\x0a\x7f zu kurz"));
  grpc::Status status = Decode(garbage, &parsed);
  EXPECT_EQ(status.error_code(), grpc::StatusCode::INTERNAL);
  EXPECT_EQ(status.error_message(),
            "grpc: error unmarshalling request: proto: cannot parse invalid wire-format data");
  status = Decode(garbage, &parsed, kNoStreamMessage);
  EXPECT_EQ(status.error_message(),
            "grpc: failed to unmarshal the received message: proto: cannot parse invalid "
            "wire-format data");
  status = TooLarge(10, 3);
  EXPECT_EQ(status.error_code(), grpc::StatusCode::RESOURCE_EXHAUSTED);
  EXPECT_EQ(status.error_message(), "grpc: received message larger than max (10 vs. 3)");
}

TEST(SpliceSnapshotTest, MatchesProtobuf) {
  for (const uint64_t remaining : {0, 1 << 30}) {
    etcdserverpb::SnapshotResponse expected;
    expected.set_remaining_bytes(remaining);
    expected.set_blob(std::string(remaining == 0 ? 32 : 32 << 10, 'b'));
    expected.set_version(remaining == 0 ? "" : "3.7.0");
    EXPECT_EQ(
        EncodeSnapshotResponse(remaining, Slice(expected.blob()), expected.version()).ToString(),
        expected.SerializeAsString());
  }
}

}  // namespace
}  // namespace kvorum::api
