#pragma once
// JoinRoute is the server side of JoinPort.
//
// Threads: the accept loop.

#include <memory>
#include <utility>

#include "features/join/protocol/join_port.h"
#include "net/http/body_reader.h"
#include "net/http/exchange.h"
#include "net/http/io_loop.h"

namespace kvorum::join {

class JoinRoute {
 public:
  // `loop` is the accept loop. This must precede the first request.
  void SetHandlers(std::shared_ptr<http::IoLoop> loop, JoinPort::Handlers handlers) {
    loop_ = std::move(loop);
    handlers_ = std::move(handlers);
  }
  // Serves a request whose path begins with kJoinPath.
  void Handle(const std::shared_ptr<http::Exchange>& exchange);
  // Rejects any other request to a member that does not run yet.
  void Reject(const std::shared_ptr<http::Exchange>& exchange) const;

 private:
  std::shared_ptr<http::IoLoop> loop_;
  JoinPort::Handlers handlers_;
  http::BodyReader bodies_;
};

}  // namespace kvorum::join
