#pragma once
// ClusterOfDomain: discovers the initial members of a cluster from the DNS SRV records of a domain:
//
//   _etcd-server-ssl._tcp.example.com  SRV  0 0 2380 a.example.com    https://a.example.com:2380
//   _etcd-server._tcp.example.com      SRV  0 0 2380 b.example.com    http://b.example.com:2380
//
// A member recognizes its own record by its advertised peer URL. The other members are named by
// numbers until they publish their names. Follows etcd client/pkg/srv and server/embed/config.go
// GetDNSClusterNames, except that a host that does not resolve yet remains a member. etcd drops
// such a host, and so bootstraps a different cluster than its peers do.

#include <functional>
#include <string>
#include <vector>

#include "base/net/lookup_host.h"
#include "base/status.h"
#include "net/dial/srv_lookup.h"

namespace kvorum::server::discovery {

struct DomainQuery {
  std::string domain;
  std::string service_suffix;  // "x" selects the service "_etcd-server-x". May be empty.
  // The name and the peer URLs of the local member.
  std::string name;
  std::vector<std::string> advertised_urls;
  // True if peer certificates are verified against the system CAs. Hosts that use https must then
  // be within the domain, because an attacker who spoofs DNS can obtain a valid certificate for a
  // host of their own, but not for a host in the domain.
  bool by_system_cas = false;
  bool requires_self = true;  // If false, the records need not include the local member.
};

struct NameService {
  std::function<StatusOr<std::vector<dial::SrvRecord>>(const std::string& name)> records =
      [](const std::string& name) { return dial::LookUpSrv(name); };
  std::function<StatusOr<std::vector<std::string>>(const std::string& host)> addresses = LookUpHost;
};

// Returns the members in the format of --initial-cluster. Blocks on DNS. Returns the DNS error,
// with etcd's message, if there are no records, NotFound if no record matches the local member, and
// FailedPrecondition if a host violates the rule of `by_system_cas`.
StatusOr<std::string> ClusterOfDomain(const DomainQuery& query, const NameService& names);

}  // namespace kvorum::server::discovery
