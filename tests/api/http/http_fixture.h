#pragma once
// A fixture that runs an http::Server on its own thread, with raw connections over socket pairs.

#include <gtest/gtest.h>
#include <sys/socket.h>

#include <future>
#include <memory>
#include <string>
#include <thread>

#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/post.hpp>

#include "api/http/router.h"
#include "net/http/server.h"
#include "net/http/socket.h"
#include "tests/api/http/raw_client.h"

namespace kvorum::api {

// Responds with the request body, or with "broken" if reading the body fails.
inline void EchoWhole(const std::shared_ptr<http::Exchange>& exchange,
                      const std::string& so_far = "") {
  exchange->ReadBody([exchange, so_far](const http::BodyChunk& chunk) {
    if (chunk.state == http::BodyChunk::State::kMore) {
      EchoWhole(exchange, so_far + chunk.bytes);
      return;
    }
    http::Reply reply;
    reply.body = chunk.state == http::BodyChunk::State::kEnd ? so_far + chunk.bytes : "broken";
    exchange->Respond(std::move(reply));
  });
}

// Echoes each chunk of the body as it arrives.
inline void EchoChunks(const std::shared_ptr<http::Exchange>& exchange) {
  exchange->ReadBody([exchange](const http::BodyChunk& chunk) {
    if (chunk.state == http::BodyChunk::State::kBroken) {
      exchange->End();
      return;
    }
    exchange->Write("[" + chunk.bytes + "]", [exchange, state = chunk.state](const absl::Status&) {
      state == http::BodyChunk::State::kEnd ? exchange->End() : EchoChunks(exchange);
    });
  });
}

class HttpTest : public testing::Test {
 protected:
  ~HttpTest() override {
    OnHttpThread([this] { server_.CloseAll(); });
    std::promise<void> idle;
    OnHttpThread([&] { server_.WhenIdle([&] { idle.set_value(); }); });
    idle.get_future().wait();
    io_.stop();
    thread_.join();
  }
  RawClient Connect() {
    int fds[2];
    EXPECT_EQ(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, fds), 0);
    boost::asio::post(
        io_, [this, fd = fds[1]] { server_.Serve(tls::Stream(*http::AdoptSocket(io_, fd)), ""); });
    return RawClient(fds[0]);
  }
  template <typename F>
  void OnHttpThread(F work) {
    std::promise<void> done;
    boost::asio::post(io_, [&] {
      work();
      done.set_value();
    });
    done.get_future().wait();
  }
  // Sends `request` and returns everything received until the server closes the connection.
  std::string Talk(const std::string& request) {
    RawClient client = Connect();
    client.Send(request);
    return client.ReadAll();
  }

  boost::asio::io_context io_;
  boost::asio::executor_work_guard<boost::asio::io_context::executor_type> work_ =
      boost::asio::make_work_guard(io_);
  HttpRouter router_;
  http::Server server_{[this](auto exchange) { router_.Handle(std::move(exchange)); }};
  std::thread thread_{[this] { io_.run(); }};
};

}  // namespace kvorum::api
