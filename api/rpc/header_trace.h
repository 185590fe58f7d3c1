#pragma once
// Support for GODEBUG=http2debug=2, which etcd users set to see what their clients send. The
// headers of every RPC are written to stderr, one per line, in the format of Go's HTTP/2 library.
// Reserved HTTP and gRPC headers are omitted, except ":authority", which etcd's tests search for.

#include <string>

#include "api/transport/call_context.h"
#include "base/clock.h"

namespace kvorum::api {

// `godebug` is the value of GODEBUG, or nullptr if it is unset.
bool WantsHeaderTrace(const char* godebug);

// Returns the trace lines for one RPC.
std::string HeaderTrace(WallTime now, const CallContext& context);

// Writes the trace lines to stderr.
void TraceHeaders(const CallContext& context);

}  // namespace kvorum::api
