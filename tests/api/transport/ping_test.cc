// Tests when the server acknowledges a client's pings.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "tests/api/front_end_fixture.h"
#include "tests/api/raw_http2.h"

namespace kvorum::api {
namespace {

class PingTest : public FrontEndTest {
 protected:
  // Sends `frames` and a ping in one write. Returns the bytes received up to the ping's
  // acknowledgement.
  std::string PingBehind(const std::string& frames) {
    RawHttp2Client client(address());
    client.ReadUntil(Frame(FrameType::kSettings, kAck, 0, ""));
    EXPECT_TRUE(client.Send(frames + Frame(FrameType::kPing, 0, 0, "12345678")));
    return client.ReadUntil(response_);
  }

  const std::string response_ = Frame(FrameType::kPing, kAck, 0, "12345678");
};

TEST_F(PingTest, AcksAStandalonePing) {
  EXPECT_THAT(PingBehind(""), testing::HasSubstr(response_));
}

TEST_F(PingTest, AcksAPingSentWithARequestAfterTheResponse) {
  const std::string received = PingBehind(
      Frame(FrameType::kHeaders, kEndHeaders, 1, CallHead("/grpc.health.v1.Health/Check")) +
      Frame(FrameType::kData, kEndStream, 1, Message("")));
  EXPECT_THAT(received, testing::EndsWith(response_));
  EXPECT_THAT(received, testing::HasSubstr(Message("\x08\x01"))) << "SERVING";
}

TEST_F(PingTest, AcksAPingSentWithAPendingRequest) {
  const std::string watch =
      Frame(FrameType::kHeaders, kEndHeaders, 1, CallHead("/etcdserverpb.Watch/Watch"));
  EXPECT_THAT(PingBehind(watch), testing::HasSubstr(response_));
}

}  // namespace
}  // namespace kvorum::api
