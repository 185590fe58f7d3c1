#pragma once
// JoinRoute is the server side of JoinPort.
//
// Threads: the accept loop.

#include <memory>
#include <utility>

#include "features/join/join_port.h"
#include "net/http/body_reader.h"
#include "net/http/exchange.h"
#include "net/http/io_loop.h"

namespace kvorum::join {

class JoinRoute {
 public:
  explicit JoinRoute(std::shared_ptr<http::IoLoop> loop) : loop_(std::move(loop)) {}

  void SetHandlers(JoinPort::Handlers handlers) { handlers_ = std::move(handlers); }
  // Serves `exchange` and returns true if it is a join request and handlers are set.
  bool Handle(const std::shared_ptr<http::Exchange>& exchange);
  // Rejects any other request to a member that does not run yet.
  void Reject(const std::shared_ptr<http::Exchange>& exchange) const;

 private:
  const std::shared_ptr<http::IoLoop> loop_;
  JoinPort::Handlers handlers_;
  http::BodyReader bodies_;
};

}  // namespace kvorum::join
