#pragma once
// FailpointPort: an HTTP endpoint through which tests control the failpoints of a running server
// (base/failpoint/failpoint.h). Only builds with failpoints open it. It implements gofail's
// protocol:
//
//   GET /               lists all failpoints, one "name=terms" per line
//   GET /name           returns the terms, or 404 if the failpoint is disabled
//   GET /name/count     returns how often the terms were triggered
//   PUT /name           sets the terms to the request body
//   PUT /failpoints     sets several failpoints from "name=terms;name=terms" in the body
//   DELETE /name        disables the failpoint
//
// A `panic` failpoint is delayed until the response to the request that set it has been sent.
//
// Threads: runs its own thread. Follows runtime/http.go of github.com/etcd-io/gofail.

#include <memory>
#include <string>

#include "base/status.h"
#include "net/http/acceptor.h"
#include "net/http/body_reader.h"
#include "net/http/exchange.h"
#include "net/http/io_loop.h"
#include "net/http/server.h"

namespace kvorum {

class FailpointPort {
 public:
  // Listens on `address`, such as "127.0.0.1:22381". Port 0 selects a free port.
  static StatusOr<std::unique_ptr<FailpointPort>> Open(const std::string& address);
  ~FailpointPort();

  const std::string& address() const { return address_; }

 private:
  explicit FailpointPort(http::Port* port);

  void Handle(const std::shared_ptr<http::Exchange>& exchange);

  const std::string address_;
  http::BodyReader bodies_;
  http::Server server_;
  http::IoThread thread_{"failpoints"};
  http::Acceptor acceptor_;
};

// Enables the failpoints in $GOFAIL_FAILPOINTS and listens on $GOFAIL_HTTP. Returns null if
// $GOFAIL_HTTP is not set. Called at startup.
StatusOr<std::unique_ptr<FailpointPort>> StartFailpoints();

}  // namespace kvorum
