// Messages at the limits of size and depth. Large ones repeat one buffer, and need little memory.

#include "api/wire/wire.h"

#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <utility>

#include "api/rpc/call.h"
#include "base/serialize.h"
#include "base/strings.h"
#include "proto/rpc.pb.h"

namespace kvorum::api {
namespace {

// Returns a buffer of `size` bytes.
ByteBuffer RepeatedSlices(size_t size) {
  const auto bytes = std::make_shared<const std::string>(1 << 20, 'x');
  ByteBuffer buffer;
  while (buffer.size() < size) {
    buffer.Append(Slice(std::string_view(*bytes).substr(0, size - buffer.size()), bytes));
  }
  return buffer;
}

class OversizedTxnTest : public testing::Test {
 protected:
  OversizedTxnTest() {
    range_.mutable_response_range()->add_kvs()->set_value(std::string(1 << 20, 'v'));
    txn_.set_succeeded(true);
    for (int i = 0; i < 2048; ++i) txn_.mutable_responses()->UnsafeArenaAddAllocated(&range_);
  }
  ~OversizedTxnTest() override {
    while (!txn_.responses().empty()) txn_.mutable_responses()->UnsafeArenaReleaseLast();
  }

  etcdserverpb::ResponseOp range_;
  etcdserverpb::TxnResponse txn_;
};

TEST_F(OversizedTxnTest, TheReplyIsAnErrorInsteadOfAnEmptyMessage) {
  const Reply reply = txn_;
  EXPECT_EQ(reply.status.error_code(), grpc::StatusCode::RESOURCE_EXHAUSTED);
  EXPECT_EQ(reply.status.error_message(), StrCat("grpc: trying to send message larger than max (",
                                                 txn_.ByteSizeLong(), " vs. 2147483647)"));
  EXPECT_TRUE(reply.bytes.empty());
}

TEST_F(OversizedTxnTest, ItsEncodingDoesNotDecodeAsAnEmptyMessage) {
  etcdserverpb::TxnResponse decoded;
  EXPECT_FALSE(Decode(Encode(txn_), &decoded).ok());
}

TEST_F(OversizedTxnTest, TrySerializeReportsIt) {
  EXPECT_EQ(TrySerialize(txn_), std::nullopt);
  EXPECT_TRUE(TrySerialize(range_) == range_.SerializeAsString());
}

TEST(ReplySizeTest, TheLimitAppliesToSplicedResponses) {
  EXPECT_TRUE(Reply(RepeatedSlices(kMaxProtobufBytes)).status.ok());
  EXPECT_EQ(Reply(RepeatedSlices(kMaxProtobufBytes + 1)).status.error_code(),
            grpc::StatusCode::RESOURCE_EXHAUSTED);
}

TEST(DecodeTest, AcceptsTheDeepestResponseInOneSliceOrSeveral) {
  for (const int levels : {50, kMaxNestedTxns, kMaxNestedTxns + 1}) {
    etcdserverpb::TxnResponse txn;
    etcdserverpb::TxnResponse* inner = &txn;
    for (int i = 0; i < levels; ++i) inner = inner->add_responses()->mutable_response_txn();
    inner->add_responses()->mutable_response_range()->add_kvs()->set_key("a");
    const std::string bytes = SerializeBounded(txn);
    for (const size_t slice_bytes : {bytes.size(), size_t{7}}) {
      ByteBuffer buffer;
      for (size_t at = 0; at < bytes.size(); at += slice_bytes) {
        buffer.Append(Slice(bytes.substr(at, slice_bytes)));
      }
      const bool whole = Decode(buffer, &txn).ok() && SerializeBounded(txn) == bytes;
      EXPECT_EQ(whole, levels <= kMaxNestedTxns) << levels;
      buffer.Append(Slice(std::string(1, '\0')));  // A tag of 0 stops the parser without an error.
      EXPECT_FALSE(Decode(buffer, &txn).ok());
    }
  }
}

}  // namespace
}  // namespace kvorum::api
