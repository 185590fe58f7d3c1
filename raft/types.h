#pragma once
// The basic types of the Raft core: messages, snapshots, roles and entry IDs.
//
// Entry and HardState come from base/raft_entry.h and are shared with the WAL. Configurations and
// their changes are the protobuf messages themselves (raftpb::ConfState, ConfChange and
// ConfChangeV2), because they are stored unchanged in the WAL, snapshots and the backend. Message
// is a separate struct, so that it can have typed IDs and share entry payloads instead of copying
// them.

#include <memory>
#include <ostream>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/raft_entry.h"
#include "base/types.h"
#include "proto/raft.pb.h"

namespace kvorum::raft {

using Entry = LogEntry;
using ConfState = raftpb::ConfState;
using ConfChange = raftpb::ConfChange;
using ConfChangeV2 = raftpb::ConfChangeV2;

// The ID that means "no member", such as an unknown leader or an absent vote.
inline constexpr MemberId kNone{0};

// The values match raftpb.MessageType.
enum class MessageType : uint8_t {
  kHup = 0,              // Local: starts an election.
  kBeat = 1,             // Local: the leader's heartbeat tick.
  kProp = 2,             // A proposal, forwarded to the leader. A term binds it to that term.
  kApp = 3,              // From the leader: the entries after (log_term, index).
  kAppResp = 4,          // From a follower: accepts up to `index`, or rejects with a hint.
  kVote = 5,             // From a candidate: requests a vote.
  kVoteResp = 6,         // The response to kVote.
  kSnap = 7,             // From the leader: a snapshot in place of compacted entries.
  kHeartbeat = 8,        // From the leader: the commit index (at most match) and read counter.
  kHeartbeatResp = 9,    // From a follower: echoes the context.
  kUnreachable = 10,     // Local: the transport could not deliver a message.
  kSnapStatus = 11,      // Local: a snapshot transfer finished, or failed if `reject` is set.
  kCheckQuorum = 12,     // Local: makes the leader check that a quorum is active.
  kTransferLeader = 13,  // Requests a leadership transfer to `from`.
  kTimeoutNow = 14,      // From the leader: makes the transferee campaign immediately.
  kReadIndex = 15,       // A read request, forwarded to the leader. It has no term.
  kReadIndexResp = 16,   // The leader's response to a forwarded kReadIndex.
  kPreVote = 17,         // From a pre-candidate: requests a pre-vote.
  kPreVoteResp = 18,     // The response to kPreVote.
  kStorageAppend = 19,   // 19 to 22 are local storage messages of etcd's library, unused here.
  kStorageAppendResp = 20,
  kStorageApply = 21,
  kStorageApplyResp = 22,
  kForgetLeader = 23,  // Makes a follower forget its leader, so that it can grant a vote.
};
inline constexpr int kMessageTypeCount = 24;

// Returns the name that etcd uses in logs and metrics, such as "MsgApp".
std::string_view Name(MessageType type);
// Returns true for types that are internal to a member. They are dropped if a peer sends them.
bool IsLocalMessage(MessageType type);
// Returns true for responses. They are dropped if the sender is not in the configuration.
bool IsResponseMessage(MessageType type);

struct SnapshotMetadata {
  Index index;  // The last entry that the snapshot covers.
  Term term;    // The term of that entry.
  ConfState conf_state;
};

// A snapshot is immutable and shared. `data` is opaque to Raft. The server may send other data in
// its place, provided that the data covers at least `metadata.index`.
struct Snapshot {
  SnapshotMetadata metadata;
  SharedBytes data;
};
using SnapshotPtr = std::shared_ptr<const Snapshot>;

// A Raft message. The comments of MessageType and step_*.cc show which fields each type uses, and
// unused fields are zero. `term` is 0 in local messages, and in the requests that Raft forwards.
struct Message {
  MessageType type = MessageType::kHup;
  MemberId to;
  MemberId from;
  Term term;
  Term log_term;  // The term of the entry at `index`.
  Index index;
  std::vector<Entry> entries;
  Index commit;
  SnapshotPtr snapshot;
  bool reject = false;
  Index reject_hint;
  SharedBytes context;
};

// Identifies an entry. Two entries with the same ID have the same payload and preceding entries.
struct EntryId {
  Term term;
  Index index;
  friend bool operator==(const EntryId&, const EntryId&) = default;
};
inline EntryId IdOf(const Entry& e) { return {.term = e.term, .index = e.index}; }

enum class Role : uint8_t { kFollower = 0, kCandidate = 1, kLeader = 2, kPreCandidate = 3 };
// Returns the name that etcd prints, such as "StateFollower".
std::string_view Name(Role role);

// The state that is not persisted: the current leader and this member's role.
struct SoftState {
  MemberId leader;
  Role role = Role::kFollower;
  friend bool operator==(const SoftState&, const SoftState&) = default;
};

// The result of ReadIndex(context). The read is linearizable once the backend has applied `index`.
struct ReadState {
  Index index;
  SharedBytes context;
};

// Returns the size of `e` encoded as a raftpb.Entry, which message and batch limits count.
uint64_t EncodedSize(const Entry& e);
uint64_t EncodedSize(const std::vector<Entry>& entries);
// Returns the size of the payloads alone, which the uncommitted and in-flight limits count.
uint64_t PayloadSize(const std::vector<Entry>& entries);

// Returns true for EntryType::kConfChange and kConfChangeV2.
bool IsConfChange(const Entry& e);
// Returns true if both have the same members in the same roles, in any order.
bool Equivalent(const ConfState& a, const ConfState& b);

}  // namespace kvorum::raft
