#pragma once
// Waiters for the server's internal requests, such as publishing its attributes, revoking expired
// leases and raising alarms. These take the same path as client requests, but complete with a
// callback instead of resuming a coroutine.

#include <functional>
#include <utility>

#include "server/error_text.h"
#include "server/server.h"

namespace kvorum::server {

// Runs on the thread that completes the request, and must not block.
using OnDone = std::function<void(Error error)>;

// These return a waiter that calls `done` and then deletes itself. Pass it to the server like any
// other waiter.
ProposalWaiter* NewInternalProposal(OnDone done);
Waiter* NewInternalWait(OnDone done);

// Returns true if NewInternalProposal created `waiter`.
bool IsInternalProposal(const ProposalWaiter& waiter);

}  // namespace kvorum::server
