// Tests when the server acknowledges a client's pings.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <utility>

#include "api/transport/grpc_connection.h"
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
    EXPECT_TRUE(client.Send(frames + Frame(FrameType::kPing, 0, 0, payload_)));
    return client.ReadUntil(response_);
  }

  // Returns the bytes received up to the response.
  std::string CheckHealth(RawHttp2Client& client) {
    const uint32_t id = std::exchange(next_stream_, next_stream_ + 2);
    EXPECT_TRUE(client.Send(
        Frame(FrameType::kHeaders, kEndHeaders, id, CallHead("/grpc.health.v1.Health/Check")) +
        Frame(FrameType::kData, kEndStream, id, Message(""))));
    return client.ReadUntil(Message("\x08\x01"));
  }

  // Sends a ping. Returns true if it is acknowledged within the next two round trips.
  bool AcksAtOnce(RawHttp2Client& client, const std::string& payload) {
    EXPECT_TRUE(client.Send(Frame(FrameType::kPing, 0, 0, payload)));
    std::string received = CheckHealth(client);
    received += CheckHealth(client);
    return received.find(Frame(FrameType::kPing, kAck, 0, payload)) != std::string::npos;
  }

  uint32_t next_stream_ = 1;
  const std::string payload_ = {2, 4, 16, 16, 9, 14, 7, 7};  // That of grpc-go's bandwidth probe.
  const std::string response_ = Frame(FrameType::kPing, kAck, 0, payload_);
};

TEST_F(PingTest, DelaysTheAckOfABandwidthProbe) {
  const TimePoint start = SystemClock().Now();
  EXPECT_THAT(PingBehind(""), testing::HasSubstr(response_));
  EXPECT_GE(SystemClock().Now() - start, GrpcConnection::kPingDelay);
}

TEST_F(PingTest, AcksAKeepalivePingAtOnce) {
  RawHttp2Client client(address());
  EXPECT_TRUE(AcksAtOnce(client, std::string(8, '\0')));
}

TEST_F(PingTest, AcksABandwidthProbeAtOnceIfItCanEnlargeTheWindow) {
  constexpr size_t kGrowthBytes = 65535 * 66 / 100;  // The smallest such sample in grpc-go.
  RawHttp2Client client(address());
  for (size_t received = 0; received < kGrowthBytes;) {
    const size_t bytes = CheckHealth(client).size();
    ASSERT_GT(bytes, 0);
    received += bytes;
  }
  EXPECT_TRUE(AcksAtOnce(client, payload_));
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
