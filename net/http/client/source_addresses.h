#pragma once
// SourceAddresses selects the source address of a TLS connection to a peer, which checks that
// address against this member's certificate (net/tls/verify/verify.h).
//
// The kernel's choice stands if the certificate covers it, or covers no local address that can
// reach the peer. An address is covered if it is an IP SAN, or belongs to an advertised DNS name
// for which the certificate is valid. The choice is made for each connection, so it follows changes
// of the addresses, the routes and the certificate.
//
// Thread-safe. No method waits for DNS or the network.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include <boost/asio/ip/tcp.hpp>

#include "net/http/client/resolver.h"
#include "net/tls/session/context.h"

namespace kvorum::http {

class SourceAddresses : public std::enable_shared_from_this<SourceAddresses> {
 public:
  using Address = boost::asio::ip::address;
  using Endpoint = boost::asio::ip::tcp::endpoint;

  SourceAddresses(const std::vector<std::string>& advertised_urls,
                  std::shared_ptr<tls::Context> tls,
                  std::shared_ptr<Resolver> resolver = Resolver::System());

  // Rereads the certificate's SANs, and starts to resolve the advertised names again. A name keeps
  // its last addresses until a lookup succeeds.
  void Refresh() ABSL_LOCKS_EXCLUDED(mutex_);
  // Returns true while the first lookup of a name is in progress.
  bool resolving() const ABSL_LOCKS_EXCLUDED(mutex_);
  // Returns the address to bind, or nullopt if the kernel should choose.
  std::optional<Address> Select(const Endpoint& to) const ABSL_LOCKS_EXCLUDED(mutex_);
  // Sets whether connections to `to` keep the kernel's choice anyway, as a NAT may require.
  void SetPrefersDefault(const Endpoint& to, bool prefers) ABSL_LOCKS_EXCLUDED(mutex_);

 private:
  // Returns the covered addresses, beginning with the advertised ones.
  std::vector<Address> Covered() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  std::vector<std::string> hosts_;  // Those of the advertised URLs. Constant.
  const std::shared_ptr<tls::Context> tls_;
  const std::shared_ptr<Resolver> resolver_;
  mutable absl::Mutex mutex_;
  tls::PeerIdentity own_ ABSL_GUARDED_BY(mutex_);
  std::map<std::string, std::vector<Address>> resolved_ ABSL_GUARDED_BY(mutex_);
  std::set<std::string> in_flight_ ABSL_GUARDED_BY(mutex_);  // The names that are being resolved.
  std::set<Endpoint> prefers_default_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace kvorum::http
