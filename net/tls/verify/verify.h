#pragma once
// Checks the SANs of a client certificate against the client's address, as etcd's peer and metrics
// listeners do after the handshake.
//
// A certificate without IP or DNS SANs passes. Otherwise one of these must hold:
//   - The address is one of the IP SANs.
//   - A reverse lookup of the address matches a DNS SAN, which may be a wildcard ("*.zone").
//   - A DNS SAN resolves to the address.
//
// `remote_address` is "ip:port", or "@" for a unix socket, for which every certificate with SANs
// fails. Follows etcd client/pkg/transport/listener_tls.go.

#include <functional>
#include <string>
#include <vector>

#include "base/status.h"
#include "net/tls/tls.h"

namespace kvorum::tls {

// Returns true and sets *outcome if the check can be decided without DNS.
bool VerifyAddressWithoutLookup(const PeerIdentity& peer, const std::string& remote_address,
                                Status* outcome);

// Performs the full check. DNS lookups may block for seconds, so do not call this on an event loop.
// Errors have etcd's messages.
Status VerifyAddress(const PeerIdentity& peer, const std::string& remote_address);

// The DNS resolver, which tests can replace.
struct Lookup {
  // Reverse and forward lookups. Addresses are in text form, and errors have Go's messages.
  std::function<StatusOr<std::vector<std::string>>(const std::string& ip)> names_of;
  std::function<StatusOr<std::vector<std::string>>(const std::string& name)> addresses_of;
};
Status VerifyAddress(const PeerIdentity& peer, const std::string& remote_address,
                     const Lookup& lookup);

}  // namespace kvorum::tls
