#include "api/transport/grpc_connection.h"

#include <gtest/gtest.h>
#include <sys/socket.h>

#include <memory>
#include <string>
#include <thread>

#include "api/async/event_loops.h"
#include "api/async/task.h"
#include "base/threads/notification.h"
#include "tests/api/http/raw_client.h"
#include "tests/api/raw_http2.h"

namespace kvorum::api {
namespace {

Detached AppendOnLoop(EventLoop* loop, std::string* order, char mark) {
  const EventLoop::Hold hold(loop);
  co_await loop->Switch();
  *order += mark;
}

TEST(GrpcConnectionTest, YieldsBetweenTheCallsOfABurst) {
  constexpr uint32_t kCalls = 3;
  MessageBudget budget(1 << 20);
  const Routes routes;
  EventLoops loops(1);
  std::string order;
  uint32_t begun = 0;
  Notification all_begun;
  GrpcConnection::Settings settings;
  settings.loop = &loops[0];
  settings.routes = &routes;
  settings.session = {.messages = &budget, .calls = &budget};
  settings.keepalive_interval = std::chrono::hours(1);
  settings.on_end = [](GrpcConnection*) {};
  settings.begin = [&](const GrpcConnection::Begun&) {
    order += 'c';
    AppendOnLoop(&loops[0], &order, '.');
    while (!loops[0].SliceExpired()) std::this_thread::yield();
    if (++begun == kCalls) all_begun.Notify();
  };

  int fds[2];
  ASSERT_EQ(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, fds), 0);
  RawClient client(fds[0]);
  std::string burst = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + Frame(FrameType::kSettings, 0, 0, "");
  for (uint32_t i = 0; i < kCalls; ++i) {
    burst += Frame(FrameType::kHeaders, kEndHeaders, 2 * i + 1, CallHead("/a/b"));
  }
  client.Send(burst);
  const auto connection = std::make_shared<GrpcConnection>(
      &settings, fds[1], nullptr, std::make_shared<ClientIdentity>(), nullptr);
  loops.Start();
  loops.RunOn(0, [&] { connection->Start(""); });
  all_begun.Wait();
  loops.RunOn(0, [&] { connection->Close(); });
  loops.Finish();
  EXPECT_LT(order.find('.'), order.rfind('c')) << order;
}

}  // namespace
}  // namespace kvorum::api
