// Messages at Protobuf's limit of 2 GiB. They repeat one small buffer, so they need little memory.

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

}  // namespace
}  // namespace kvorum::api
