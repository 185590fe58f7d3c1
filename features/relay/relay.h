#pragma once
// Relay lets a client reach every member through one of them (proto/relay.proto). It runs a Sender
// and a Receiver on a thread of its own, and connects them to the client and peer ports.
//
// main must call these in order:
//   1. The constructor, before the transport serves requests. Peers get 503 until Start.
//   2. Register, through FrontEndOptions::extend. Clients can then send requests.
//   3. Start, after FrontEnd::Start. The member then serves the requests of other members.
//   4. Stop, before FrontEnd::Shutdown. It fails all pending and future requests.
//
// The object must outlive the front end. Send and Cancel are thread-safe.

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>

#include "api/rpc/registry.h"
#include "features/relay/member_environment.h"
#include "features/relay/receiver.h"
#include "features/relay/sender.h"
#include "net/http/exchange.h"
#include "net/http/io_loop.h"
#include "server/peer/transport/transport.h"

namespace kvorum::relay {

class Relay {
 public:
  // `transport` must outlive this object.
  explicit Relay(server::peer::Transport* transport);
  ~Relay() { Stop(); }

  void Register(api::Registry& registry);
  void Start();
  void Stop();

  // See Sender::Send. Returns the request's ID. `done` runs on any thread.
  uint64_t Send(Forwarded forwarded, Sender::Done done);
  void Cancel(uint64_t id);

 private:
  void Dispatch(const std::shared_ptr<http::Exchange>& exchange);

  server::peer::Transport& transport_;
  http::IoThread io_{"relay"};
  std::atomic<uint64_t> next_id_ = 0;
  // These are used only on the thread of `io_`, and are empty while they must not be used.
  std::optional<MemberEnvironment> environment_;
  std::optional<Sender> sender_;
  std::optional<Receiver> receiver_;
};

}  // namespace kvorum::relay
