#pragma once
// The read that the HTTP health checks perform: an empty range read that takes the same path as a
// client's.

#include "api/async/task.h"
#include "api/async/waiting.h"
#include "server/server.h"

namespace kvorum::api {

enum class ReadKind { kLinearizable, kSerializable };

// Returns kOk, or the error that a client with this deadline would get. Resumes through `executor`.
Task<server::Error> CheckRead(server::Server& server, Executor& executor, ReadKind kind,
                              TimePoint deadline);

}  // namespace kvorum::api
