#include "api/rpc/response_compressor.h"

#include <gtest/gtest.h>

#include <future>
#include <memory>
#include <random>
#include <string>
#include <thread>

#include "api/transport/inflate.h"
#include "api/transport/local_call.h"

namespace kvorum::api {
namespace {

class ResponseCompressorTest : public testing::Test {
 protected:
  ByteBuffer Compress(ByteBuffer message) {
    std::promise<ByteBuffer> promise;
    std::future<ByteBuffer> result = promise.get_future();
    Run(std::move(message), std::move(promise));
    return result.get();
  }
  Detached Run(ByteBuffer message, std::promise<ByteBuffer> promise) {
    ByteBuffer compressed = co_await compressor_.Compress(std::move(message), stream_);
    thread_ = std::this_thread::get_id();
    promise.set_value(std::move(compressed));
  }
  // Returns a message whose slices keep `owner` alive.
  static ByteBuffer InSlices(const std::shared_ptr<std::string>& owner, size_t slice_bytes) {
    ByteBuffer message;
    for (size_t at = 0; at < owner->size(); at += slice_bytes) {
      message.Append(Slice(std::string_view(*owner).substr(at, slice_bytes), owner));
    }
    return message;
  }

  LocalCall stream_{nullptr};
  std::thread::id thread_;  // on which the last compression finished
  ResponseCompressor compressor_;
};

TEST_F(ResponseCompressorTest, OnlySmallMessagesAreCompressedOnTheCallersThread) {
  std::mt19937 random;
  constexpr size_t kInline = ResponseCompressor::kInlineBytes;
  for (const size_t size : {size_t{1}, kInline, kInline + 1, size_t{1} << 20, size_t{2'500'000}}) {
    const auto text = std::make_shared<std::string>(size, 'x');
    for (size_t i = 0; i < size; i += 16) (*text)[i] = static_cast<char>(random());
    const ByteBuffer compressed = Compress(InSlices(text, 300'000));
    EXPECT_EQ(thread_ == std::this_thread::get_id(), size <= kInline) << size;
    EXPECT_TRUE(compressed.compressed());
    EXPECT_LT(compressed.size(), size / 2 + 30);
    std::string plain;
    ASSERT_TRUE(Inflate(compressed.ToString(), size, &plain).ok()) << size;
    EXPECT_TRUE(plain == *text) << size;
  }
}

TEST_F(ResponseCompressorTest, AnEmptyMessageStaysUncompressed) {
  const ByteBuffer result = Compress(ByteBuffer());
  EXPECT_TRUE(result.empty());
  EXPECT_FALSE(result.compressed());
}

// Otherwise a client that requests gzip and stops reading would escape the response budget.
TEST_F(ResponseCompressorTest, InputIsReleasedAsItsOutputIsSent) {
  const auto text = std::make_shared<std::string>(3 << 20, 'x');
  auto slices = Compress(InSlices(text, 1 << 20)).TakeSlices();
  ASSERT_EQ(slices.size(), 3u);
  EXPECT_EQ(text.use_count(), 4);
  slices[0] = Slice();
  EXPECT_EQ(text.use_count(), 3);
}

TEST_F(ResponseCompressorTest, StopsForACancelledRpc) {
  stream_.Cancel();
  EXPECT_TRUE(Compress(ByteBuffer(std::string(1 << 20, 'x'))).empty());
}

}  // namespace
}  // namespace kvorum::api
