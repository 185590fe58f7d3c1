#pragma once
// Error texts that etcd members write to their server logs and send to peers. Clients sometimes
// receive different texts (api/wire/errors.cc).

#include <string_view>

#include "server/errors.h"

namespace kvorum::server {

// Returns etcd's text for `error`, or "etcdserver: internal error" if the error is not one that is
// logged or sent to peers.
std::string_view TextOf(Error error);

}  // namespace kvorum::server
