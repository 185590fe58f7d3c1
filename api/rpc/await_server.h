#pragma once
// Coroutine wrappers for the server's asynchronous operations.

#include <functional>
#include <memory>

#include "api/rpc/call.h"
#include "api/rpc/interceptors.h"
#include "base/threads/worker_pool.h"
#include "server/server.h"

namespace kvorum::api {

using RaftRequest = std::unique_ptr<etcdserverpb::InternalRaftRequest>;

// Proposes `request` and waits until this member has applied it. Returns the response with its
// header filled in, or the error. Resumes on the event loop or on the read pool.
Task<Reply> Propose(server::Server& server, const Interceptors& interceptors, UnaryCall& call,
                    RaftRequest request);
// Like Propose, without write checks and without a response. Resumes on the event loop.
Task<server::Error> ProposeUnchecked(server::Server& server, UnaryCall& call, RaftRequest request);

// Rejects a malformed request with `malformed`, or with an error that takes precedence
// (Server::Refuse).
Task<Reply> Refuse(server::Server& server, UnaryCall& call, RaftRequest request,
                   server::Error malformed);

// Waits for a read index, after which a read is linearizable. Resumes through `loop`.
Task<server::Error> WaitLinearizable(server::Server& server, EventLoop& loop, TimePoint deadline);

// Waits for the operation that `start` begins with a waiter. If the client cancels or its deadline
// passes, calls `abandon` to withdraw the waiter and returns kContextCanceled or kDeadlineExceeded.
Task<server::Error> WaitWithClient(UnaryCall& call, std::function<void(server::Waiter*)> start,
                                   std::function<bool(server::Waiter*)> abandon);

// Sleeps and resumes on the event loop's thread. Returns false if the sleep was cut short.
Task<bool> Sleep(EventLoop& loop, Duration duration);

// The interval at which a request checks whether a test write has completed.
inline constexpr Duration kDiskPollInterval = std::chrono::milliseconds(10);

// Waits until the member's disk conditions are recent enough for a readiness probe. A blocked test
// write delays it until the stall is confirmed.
Task<void> RefreshDiskConditions(server::Server& server, EventLoop& loop);

// Resumes on a read pool thread. If the pool is full, returns kTooManyRequests on the same thread.
Task<server::Error> EnterReadPool(server::Server& server);
// The same for the short-read pool; see Server::RunOnShortReadPool.
Task<server::Error> EnterShortReadPool(server::Server& server);
// The same for the low-priority pool; see Server::RunLowPriority.
Task<server::Error> EnterLowPriorityPool(server::Server& server);
// The same for the given pool.
Task<server::Error> EnterPool(WorkerPool& pool);

}  // namespace kvorum::api
