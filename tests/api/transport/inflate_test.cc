#include "api/transport/inflate.h"

#include <gtest/gtest.h>
#include <zlib.h>

#include <string>

#include "api/wire/gzip.h"
#include "proto/rpc.grpc.pb.h"
#include "tests/api/front_end_fixture.h"
#include "tests/api/http/http2_client.h"
#include "tests/api/http/raw_client.h"
#include "tests/api/raw_http2.h"

namespace kvorum::api {
namespace {

using grpc::StatusCode;

constexpr size_t kMaxInflated = 1000;

grpc::Status InflateAtMost(size_t max_bytes, const std::string& data) {
  std::string out;
  const grpc::Status status = Inflate(data, max_bytes, &out);
  EXPECT_LE(out.size(), max_bytes + 1);
  return status;
}

TEST(InflateTest, RoundTrips) {
  for (const size_t size : {size_t{0}, size_t{1}, kMaxInflated - 1, kMaxInflated}) {
    const std::string text(size, 'x');
    std::string out;
    EXPECT_TRUE(Inflate(Gzip(text), kMaxInflated, &out).ok()) << size;
    EXPECT_EQ(out, text);
  }
}

TEST(InflateTest, StopsAtTheLimit) {
  const char* const text = "grpc: received message after decompression larger than max 1000";
  EXPECT_STATUS(InflateAtMost(kMaxInflated, Gzip(std::string(kMaxInflated + 1, 'x'))),
                StatusCode::RESOURCE_EXHAUSTED, text);
  EXPECT_STATUS(InflateAtMost(kMaxInflated, Gzip(std::string(16 << 20, 'x'))),
                StatusCode::RESOURCE_EXHAUSTED, text);
}

TEST(InflateTest, ConcatenatedPartsFormOneMessage) {
  std::string out;
  EXPECT_TRUE(Inflate(Gzip("one ") + Gzip("") + Gzip("message"), kMaxInflated, &out).ok());
  EXPECT_EQ(out, "one message");
}

TEST(InflateTest, AcceptsAZlibHeader) {
  const std::string text(100, 'x');
  std::string data(200, '\0');
  uLongf size = data.size();
  ASSERT_EQ(compress(reinterpret_cast<Bytef*>(data.data()), &size,
                     reinterpret_cast<const Bytef*>(text.data()), text.size()),
            Z_OK);
  data.resize(size);
  std::string out;
  EXPECT_TRUE(Inflate(data, kMaxInflated, &out).ok());
  EXPECT_EQ(out, text);
}

TEST(InflateTest, ErrorMessagesMatchGo) {
  const std::string good = Gzip("hello, hello, hello");
  const std::string head = good.substr(0, 10);
  std::string bad_sum = good;
  bad_sum[bad_sum.size() - 5] ^= 1;
  const struct {
    std::string data;
    const char* text;
  } cases[] = {
      {"", "grpc: failed to decompress the message: EOF"},
      {"no gzip at all", "grpc: failed to decompress the message: gzip: invalid header"},
      {good.substr(0, 5), "grpc: failed to decompress the message: unexpected EOF"},
      {head, "grpc: failed to read decompressed data: unexpected EOF"},
      {good.substr(0, good.size() - 1), "grpc: failed to read decompressed data: unexpected EOF"},
      {bad_sum, "grpc: failed to read decompressed data: gzip: invalid checksum"},
      {good + "and more", "grpc: failed to read decompressed data: gzip: invalid header"},
      {head + "\x07",
       "grpc: failed to read decompressed data: flate: corrupt input before offset 1"},
  };
  for (const auto& c : cases) {
    EXPECT_STATUS(InflateAtMost(kMaxInflated, c.data), StatusCode::INTERNAL, c.text);
  }
}

// ---- Through the server -------------------------------------------------------------------------

class CompressedMessageTest : public FrontEndTest {
 protected:
  static constexpr char kTooLarge[] =
      "grpc: received message after decompression larger than max 2097152";

  grpc::Status PutCompressed(size_t value_bytes, grpc_compression_algorithm algorithm) {
    auto kv = etcdserverpb::KV::NewStub(NewChannel());
    etcdserverpb::PutRequest request;
    request.set_key("a");
    request.set_value(std::string(value_bytes, 'v'));
    etcdserverpb::PutResponse response;
    grpc::ClientContext context;
    context.set_compression_algorithm(algorithm);
    return kv->Put(&context, request, &response);
  }
  // Returns the response to a put whose message is flagged as compressed.
  std::string ResponseTo(const std::string& encoding, const std::string& message) {
    RawClient socket = RawClient::Connect(address());
    Http2Client client([&](const std::string& bytes) { socket.Send(bytes); },
                       [&] { return socket.ReadSome(); });
    return client
        .Ask("POST", "/etcdserverpb.KV/Put", Message(message, /*compressed=*/true),
             {{"content-type", "application/grpc"}, {"grpc-encoding", encoding}})
        .headers.at("grpc-message");
  }
};

TEST_F(CompressedMessageTest, IsDecompressedAndHandled) {
  for (const auto algorithm : {GRPC_COMPRESS_GZIP, GRPC_COMPRESS_DEFLATE}) {
    const grpc::Status status = PutCompressed(1000, algorithm);
    EXPECT_TRUE(status.ok()) << status.error_message();
  }
  ASSERT_EQ(server_.proposals().size(), 2u);
  EXPECT_EQ(server_.proposals().front().put().value().size(), 1000u);
}

TEST_F(CompressedMessageTest, IsNotDecompressedBeyondTheLimit) {
  EXPECT_STATUS(PutCompressed(8 << 20, GRPC_COMPRESS_GZIP), StatusCode::RESOURCE_EXHAUSTED,
                kTooLarge);
  EXPECT_TRUE(server_.proposals().empty());
}

TEST_F(CompressedMessageTest, FailsItsStreamBeyondTheLimit) {
  auto watch = etcdserverpb::Watch::NewStub(NewChannel());
  grpc::ClientContext context;
  context.set_compression_algorithm(GRPC_COMPRESS_GZIP);
  auto stream = watch->Watch(&context);
  etcdserverpb::WatchRequest request;
  request.mutable_create_request()->set_key("a");
  ASSERT_TRUE(stream->Write(request));
  etcdserverpb::WatchResponse response;
  ASSERT_TRUE(stream->Read(&response));
  request.mutable_create_request()->set_key(std::string(8 << 20, 'k'));
  stream->Write(request);
  while (stream->Read(&response)) {
  }
  EXPECT_STATUS(stream->Finish(), StatusCode::RESOURCE_EXHAUSTED, kTooLarge);
}

TEST_F(CompressedMessageTest, IsRejectedIfMalformed) {
  EXPECT_EQ(ResponseTo("gzip", "no gzip"),
            "grpc: failed to decompress the message: gzip: invalid header");
  EXPECT_TRUE(server_.proposals().empty());
}

// This holds even if the bytes form a valid uncompressed request.
TEST_F(CompressedMessageTest, IsNeverTreatedAsUncompressed) {
  etcdserverpb::PutRequest request;
  request.set_key("a");
  const std::string message = request.SerializeAsString();
  EXPECT_EQ(ResponseTo("snappy", message),
            "grpc: Decompressor is not installed for grpc-encoding \"snappy\"");
  EXPECT_EQ(ResponseTo("identity", message),
            "grpc: compressed flag set with identity or empty encoding");
  EXPECT_TRUE(server_.proposals().empty());
}

}  // namespace
}  // namespace kvorum::api
