#pragma once
// IP addresses as text. One address has many spellings, so compare only canonical forms.

#include <optional>
#include <string>
#include <string_view>

namespace kvorum {

// Returns the canonical spelling of an IP address without brackets, or nullopt if `text` is not an
// IP address. An IPv4-mapped address becomes IPv4, as in Go. The zone of an IPv6 address ("%eth0")
// is kept.
std::optional<std::string> CanonicalIp(std::string_view text);

// Returns `host` without the zone of an IPv6 address. Other hosts are returned unchanged.
std::string_view WithoutZone(std::string_view host);

// Returns "host:port", with brackets around an IPv6 address.
std::string JoinHostPort(std::string_view host, std::string_view port);

}  // namespace kvorum
