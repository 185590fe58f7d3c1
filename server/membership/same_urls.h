#pragma once
// Checks whether two lists of URLs name the same endpoints, however the hosts are spelled. Accepts
// everything that etcd's pkg/netutil does, and also any address of a name instead of the first.
//
// This is only for validating settings at bootstrap. The result depends on DNS, so replicated state
// must compare URLs as strings.

#include <functional>
#include <string>
#include <vector>

#include "base/clock.h"
#include "base/status.h"

namespace kvorum::server {

// Returns at least one address of a host, or an error if the host cannot be resolved now.
using Resolve = std::function<StatusOr<std::vector<std::string>>(const std::string& host)>;

// Each level accepts everything that the previous one accepts.
enum class UrlMatch {
  kSameText,
  kWithoutLookup,  // Ignores the case of names and the spelling of addresses and ports.
  kFirstAddress,   // A name also matches its first address.
  kAnyAddress,     // Two hosts match if they have an address in common.
};

// Returns OK if the URLs of `a` and `b` match in pairs, in any order, and InvalidArgument
// otherwise. Names are resolved only if necessary. A failed lookup is retried every second until
// `deadline`, because a member may start before its DNS record exists; then its error is returned.
// As in etcd, "localhost" is not resolved.
Status CheckSameUrls(const std::vector<std::string>& a, const std::vector<std::string>& b,
                     UrlMatch match, const Resolve& resolve, const Clock& clock,
                     TimePoint deadline);

}  // namespace kvorum::server
