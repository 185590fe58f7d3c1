#pragma once
// Transports of several members in one process, over loopback.

#include <memory>
#include <string>
#include <vector>

#include "server/peer/transport/transport.h"
#include "tests/server/peer/fake_handler.h"

namespace kvorum::server::peer {

inline constexpr ClusterId kTestCluster(0xabc);

// Nothing times out, dials are repeated soon.
Timing LongTimeouts();

struct TestMember {
  // With `tls` all of its URLs are https.
  explicit TestMember(uint64_t number, const Timing& timing = LongTimeouts(),
                      std::shared_ptr<tls::Context> tls = nullptr);
  ~TestMember();

  const std::string& address() const { return transport->addresses()[0]; }
  std::string url() const { return scheme + address(); }
  // Both ways, so that streams come up.
  void Meet(TestMember& other);
  void AwaitActive(const TestMember& other);
  // An append or another message from this member.
  void Send(raft::MessageType type, const TestMember& to, uint64_t index,
            const std::string& payload = "");

  const MemberId id;
  const std::string scheme;  // "http://"
  FakeHandler handler;
  std::unique_ptr<Transport> transport;
};

}  // namespace kvorum::server::peer
