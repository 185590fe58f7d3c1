#pragma once
// DNS SRV lookups with a timeout. They use c-ares, because glibc's resolver waits forever for a
// server that accepts a connection and never responds.

#include <cstdint>
#include <string>
#include <vector>

#include "base/clock.h"
#include "base/status.h"

namespace kvorum::dial {

struct SrvRecord {
  std::string target;  // A host name without the trailing dot.
  uint16_t port = 0;

  friend bool operator==(const SrvRecord&, const SrvRecord&) = default;
};

struct NameServers {
  std::string addresses;  // "127.0.0.1:53,...". If empty, /etc/resolv.conf is used.
  Duration timeout = std::chrono::seconds(30);  // For the whole lookup.
};

// Returns at least one record for a name such as "_etcd-server._tcp.example.com", sorted by
// priority and then by target. A name without a trailing dot is also tried in the search domains of
// /etc/resolv.conf. Returns NotFound if there are no records, and Unavailable on a timeout or a
// server failure, with Go's messages.
StatusOr<std::vector<SrvRecord>> LookUpSrv(const std::string& name,
                                           const NameServers& servers = NameServers());

}  // namespace kvorum::dial
