#include "api/listener/handshake_queue.h"

#include <gtest/gtest.h>
#include <sys/socket.h>
#include <unistd.h>

#include <memory>
#include <string>

#include "api/async/event_loops.h"

namespace kvorum::api {
namespace {

class HandshakeQueueTest : public testing::Test {
 protected:
  HandshakeQueueTest() { loops_.Start(); }

  // Queues the first step of a handshake whose ClientHello contains `alpn`. Each step queues the
  // next, until `steps` have run.
  void Begin(const std::string& name, const std::string& alpn, int steps = 1) {
    int fds[2];
    ASSERT_EQ(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, fds), 0);
    const std::string hello = "\x16\x03\x01 " + alpn;
    EXPECT_EQ(write(fds[0], hello.data(), hello.size()), std::ssize(hello));
    Step(name, steps, std::make_shared<Scheduler>(queue_.SchedulerFor(fds[1])));
    close(fds[0]);
    close(fds[1]);
  }
  using Scheduler = tls::Stream::Scheduler;
  void Step(const std::string& name, int steps, const std::shared_ptr<Scheduler>& schedule) {
    (*schedule)([this, name, steps, schedule] {
      order_ += name;
      if (steps > 1) Step(name, steps - 1, schedule);
    });
  }

  EventLoops loops_{1};
  HandshakeQueue queue_{&loops_[0]};
  std::string order_;
};

TEST_F(HandshakeQueueTest, HttpClientsTakeTurnsWithGrpcClients) {
  loops_.RunOn(0, [&] {
    for (const char* name : {"a", "b", "c", "d"}) Begin(name, "\2h2");
    Begin("X", "\2h2\10http/1.1");
    Begin("Y", "");
  });
  loops_.Finish();
  EXPECT_EQ(order_, "aXbYcd");
}

TEST_F(HandshakeQueueTest, ABegunHandshakePrecedesNewOnesForAFewSteps) {
  loops_.RunOn(0, [&] {
    Begin("a", "\2h2", /*steps=*/6);
    Begin("b", "\2h2", /*steps=*/2);
  });
  loops_.Finish();
  EXPECT_EQ(order_, "aaaabbaa");
}

}  // namespace
}  // namespace kvorum::api
