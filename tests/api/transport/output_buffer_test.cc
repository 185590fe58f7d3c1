#include "api/transport/output_buffer.h"

#include <gtest/gtest.h>

#include <array>
#include <string>

namespace kvorum::api {
namespace {

std::string Take(OutputBuffer* buffer, size_t limit) {
  std::array<iovec, 8> parts;
  const size_t count = buffer->Front(parts);
  std::string bytes;
  for (size_t i = 0; i < count; ++i) {
    bytes.append(static_cast<const char*>(parts[i].iov_base), parts[i].iov_len);
  }
  bytes.resize(std::min(bytes.size(), limit));
  buffer->Consume(bytes.size());
  return bytes;
}

TEST(OutputBufferTest, ReturnsItsInputInChunksOfAnySize) {
  const std::string large(Slice::kLargeBytes, 'l');
  for (const size_t limit : {size_t{1}, size_t{7}, size_t{5000}, size_t{100000}}) {
    OutputBuffer buffer;
    std::string expected;
    for (int i = 0; i < 20; ++i) {
      const std::string bytes =
          i % 3 == 0 ? large + std::to_string(i) : "small" + std::to_string(i);
      buffer.Append(Slice(bytes).Shared());
      expected += bytes;
      buffer.Append("x");
      expected += 'x';
    }
    EXPECT_EQ(buffer.size(), expected.size());
    std::string taken;
    while (!buffer.empty()) taken += Take(&buffer, limit);
    EXPECT_TRUE(taken == expected) << limit;
  }
}

TEST(OutputBufferTest, ReferencesAndReleasesLargeSlices) {
  auto owner = std::make_shared<const std::string>(std::string(10000, 'x'));
  OutputBuffer buffer;
  buffer.Append(Slice(*owner, owner));
  std::array<iovec, 1> parts;
  ASSERT_EQ(buffer.Front(parts), 1u);
  EXPECT_EQ(parts[0].iov_base, owner->data());
  EXPECT_EQ(owner.use_count(), 2);
  buffer.Consume(10000);
  EXPECT_EQ(owner.use_count(), 1);
}

}  // namespace
}  // namespace kvorum::api
