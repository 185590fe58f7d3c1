#pragma once
// Observer receives the events inside a simulated cluster that clients cannot see. The cluster
// reports them as they happen, on the scheduler's thread. Only its WAL is reported for a member
// between a power loss and its next start.

#include <cstdint>
#include <span>

#include "base/raft_entry.h"
#include "base/types.h"

namespace kvorum::raft {
struct BasicStatus;
struct Message;
}  // namespace kvorum::raft

namespace kvorum::sim {

struct LogState;
struct RowChange;
struct StoreCommit;

class Observer {
 public:
  virtual ~Observer() = default;

  // A member has opened its data directory, and none of its stages has run yet. `recovered` is
  // RawNode::GetBasicStatus().
  virtual void OnStarted(const raft::BasicStatus& recovered) = 0;
  // Precedes OnStarted. `volume` identifies the data directory, and changes when that is emptied.
  virtual void OnOpened(MemberId member, uint64_t volume) = 0;
  // A member is ready to serve clients.
  virtual void OnServing(MemberId member, ClusterId cluster) = 0;
  // A member has crashed, exited or been stopped.
  virtual void OnStopped(MemberId member) = 0;
  // A process has ended. Its WAL holds `commit`, and `entries` after its last snapshot.
  virtual void OnWalSurvived(MemberId member, Index commit, std::span<const LogEntry> entries) = 0;
  // The state of a member's RawNode. Report it before each batch of messages that the member
  // sends, and after each task that may have run its Raft loop. Repeats are cheap.
  virtual void OnRaftStatus(const raft::BasicStatus& status) = 0;
  // Follows each OnRaftStatus.
  virtual void OnLogState(const LogState& log) = 0;
  // A member has passed `message` to its transport, which may still lose it. Includes snapshots.
  virtual void OnMessageSent(const raft::Message& message) = 0;
  // See MemoryBackendHooks. These may precede OnStarted.
  virtual void OnRowChange(const RowChange& change) = 0;
  virtual void OnStoreCommit(const StoreCommit& commit) = 0;
};

}  // namespace kvorum::sim
