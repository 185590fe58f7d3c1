#pragma once
// Ready is one batch of work that the Raft core gives its caller. raft.h has the rules for each
// field.

#include <optional>
#include <vector>

#include "raft/types.h"

namespace kvorum::raft {

// An opaque token that accompanies one Ready's write. The caller passes it to RawNode::OnAppended
// once everything in that Ready is durable.
class AppendAck {
 public:
  AppendAck() = default;

 private:
  friend class RawNode;
  friend class RaftCore;
  Term term_;                            // The member's term when the Ready was taken.
  EntryId last_;                         // The last unstable entry then, or index 0 if none.
  SnapshotPtr snapshot_;                 // The Ready's snapshot, or null.
  std::vector<Message> self_responses_;  // The member's own vote and append responses.
};

// A request to read the evicted entries [first, end) for the follower `to`. They are all applied
// and all have `term`. The result, passed to RawNode::OnLogRead, may be a prefix: it is limited to
// `max_bytes` of encoded size, but has at least one entry.
struct LogRead {
  uint64_t number = 0;  // Identifies the read and is never reused.
  MemberId to;
  Index first;
  Index end;
  Term term;
  uint64_t max_bytes = 0;
};

struct Ready {
  // Each is set only if it has changed since the previous Ready.
  std::optional<SoftState> soft_state;
  std::optional<HardState> hard_state;

  // The caller writes the snapshot, which replaces the whole log, then the entries, and then
  // hard_state. An entry with an existing index overwrites that entry and all later ones.
  SnapshotPtr snapshot;
  std::vector<Entry> entries;
  // True if the write needs an fsync. A change of only the commit index does not.
  bool must_sync = false;

  // Entries to apply, in order. They may overlap `entries` (raft.h, rule 5).
  std::vector<Entry> committed_entries;
  std::vector<ReadState> read_states;

  // Reads from the WAL that the caller performs asynchronously.
  std::vector<LogRead> log_reads;

  // Messages that may be sent immediately, in parallel with the write.
  std::vector<Message> messages;
  // Messages to send only after this write and all earlier writes are durable. None is addressed to
  // this member.
  std::vector<Message> messages_after_append;

  // True if this Ready must pass through the WAL stage, even if only to order messages_after_append
  // after earlier writes. `append_ack` must be returned, in order, if and only if this is set.
  bool needs_append = false;
  AppendAck append_ack;
  // True if needs_append is set only because the commit index advanced. Nothing waits for such a
  // write, so it may be deferred and combined with a later one. The acks must stay in order.
  bool commit_only = false;

  // Returns true if there is no data to write. Such a Ready is durable as soon as all earlier
  // writes are.
  bool nothing_to_write() const { return !hard_state && !snapshot && entries.empty(); }
};

}  // namespace kvorum::raft
