#pragma once
// The Authorization header of a request that a follower forwards to the leader's peer port.
//
// etcd forwards only tokens. For a user who is identified by a client certificate, kvorum forwards
// the name that the follower has verified. This grants a peer nothing new: it can already propose
// Raft entries in any user's name. etcd and earlier releases reject the value as an invalid token.

#include <optional>
#include <string>
#include <string_view>

namespace kvorum::server {

// Returns the header value for a client's token, or "" if the token imitates a certificate user.
std::string ForwardToken(std::string_view token);

// Returns the header value for a certificate user, or "" if `name` is empty.
std::string ForwardCertificateUser(std::string_view name);

// Returns the certificate user that a header value names, or nullopt if the value is a token.
std::optional<std::string> ForwardedCertificateUser(std::string_view credential);

}  // namespace kvorum::server
