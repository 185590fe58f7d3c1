#pragma once
// The rules that keep the proxy private: it listens only on loopback, and serves only pages that
// were loaded from a loopback address. The functions are pure.

#include <string>

#include "base/status.h"
#include "net/http/message.h"

namespace kvorum::ctl::console {

// Returns the URL to bind for "host:port". Returns InvalidArgument unless the host is a loopback
// address or "localhost", which means 127.0.0.1.
StatusOr<std::string> LoopbackListenUrl(const std::string& address);

// Returns PermissionDenied unless Host names a loopback host, which defeats DNS rebinding, and
// Origin, if present, is that host's. The port may be any, because `ssh -L` can change it.
Status CheckHostAndOrigin(const http::Request& request);

// Returns PermissionDenied if the browser reports that a page of another origin has caused the
// request. Links to the console's pages are exempt, so only API requests are checked.
Status CheckFetchSite(const http::Request& request);

}  // namespace kvorum::ctl::console
