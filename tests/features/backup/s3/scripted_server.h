#pragma once
// An HTTP server on loopback that sends prepared responses in order, and records the requests.

#include <absl/synchronization/mutex.h>

#include <deque>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/check.h"
#include "base/threads/notification.h"
#include "net/http/acceptor.h"
#include "net/http/body_reader.h"

namespace kvorum::backup {

// Once the responses are used up, the server stalls.
class ScriptedServer {
 public:
  struct Received : http::Request {
    std::string body;
  };

  explicit ScriptedServer(const std::shared_ptr<tls::Context>& tls = nullptr) {
    const auto port = http::Port::Bind(
        {tls != nullptr ? "https://127.0.0.1:0" : "http://127.0.0.1:0"}, {.tls = tls});
    CHECK(port.ok()) << port.status().ToString();
    address_ = (*port)->addresses().front();
    io_.loop().PostAndWait([&] {
      acceptor_ = std::make_unique<http::Acceptor>(
          io_.shared_loop(), &server_, http::TlsHandshaker::Options{.context = tls.get()});
      acceptor_->Start((*port)->Take());
    });
  }
  ~ScriptedServer() {
    io_.loop().PostAndWait([&] {
      acceptor_->Stop();
      server_.CloseAll();
    });
    io_.Stop();
  }

  const std::string& address() const { return address_; }
  void Add(int status, std::string body = "", http::Headers headers = {}) {
    absl::MutexLock lock(&mutex_);
    script_.push_back({status, std::move(headers), std::move(body)});
  }
  // Adds a response in the middle of whose body all connections close.
  void AddDisconnect() { Add(kDisconnect); }
  // Returns the requests since the previous call.
  std::vector<Received> Take() {
    absl::MutexLock lock(&mutex_);
    return std::exchange(received_, {});
  }
  void WaitForStall() { stalled_.Wait(); }

 private:
  static constexpr int kDisconnect = 0;

  void Handle(const std::shared_ptr<http::Exchange>& exchange) {
    bodies_.Read(exchange, 1 << 20, [this, exchange](const StatusOr<std::string>& body) {
      absl::MutexLock lock(&mutex_);
      received_.push_back({exchange->request(), body.value_or("")});
      if (script_.empty()) {
        unanswered_.push_back(exchange);
        return stalled_.Notify();
      }
      if (script_.front().status == kDisconnect) {
        exchange->StartResponse(http::kOk, {});
        exchange->Write("x", [this, exchange](const Status&) {
          server_.CloseAll();
          exchange->End();
        });
      } else {
        exchange->Respond(std::move(script_.front()));
      }
      script_.pop_front();
    });
  }

  http::IoThread io_{"scripted"};
  http::Server server_{[this](const std::shared_ptr<http::Exchange>& e) { Handle(e); }};
  http::BodyReader bodies_;
  std::unique_ptr<http::Acceptor> acceptor_;
  std::vector<std::shared_ptr<http::Exchange>> unanswered_;
  std::string address_;
  Notification stalled_;
  absl::Mutex mutex_;
  std::deque<http::Reply> script_;
  std::vector<Received> received_;
};

}  // namespace kvorum::backup
