#pragma once
// A ProposalGate sees each proposal of this member after it has received its ID and before it
// reaches Raft. It may delay or refuse the proposal. Its methods run on any thread, and must not
// block.

#include <cstddef>
#include <functional>
#include <memory>

#include "base/clock.h"
#include "proto/raft.pb.h"
#include "proto/raft_internal.pb.h"
#include "server/caller.h"
#include "server/errors.h"

namespace kvorum::server {

class ProposalGate {
 public:
  // Receives kOk if the proposal may go to Raft, and otherwise the error for its client. Returns
  // whether Raft has received the proposal. It may be called on any thread.
  using Proceed = std::function<bool(Error)>;

  virtual ~ProposalGate() = default;

  // These must call `proceed` once. It holds `bytes` of memory, and the client waits until
  // `deadline`. `caller` is null for the member's own requests.
  virtual void OnPropose(const etcdserverpb::InternalRaftRequest& request,
                         const std::shared_ptr<const Caller>& caller, size_t bytes,
                         TimePoint deadline, Proceed proceed) = 0;
  virtual void OnPropose(const raftpb::ConfChange& change,
                         const std::shared_ptr<const Caller>& caller, TimePoint deadline,
                         Proceed proceed) = 0;
  // A client's change is being forwarded to the leader, which will propose it.
  virtual void OnForward(const raftpb::ConfChange& change, const Caller* caller) = 0;
};

}  // namespace kvorum::server
