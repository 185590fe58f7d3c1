#pragma once
// The Raft consensus algorithm, as a pure state machine.
//
// RawNode turns inputs (ticks, proposals, messages from peers, and acknowledgements of the caller's
// writes) into outputs (`Ready`). It has no threads, locks, clock or I/O, and never blocks. Time
// comes from Tick() and randomness from Config::random. A single thread drives it:
//
//   for (;;) {
//     feed inputs: Tick, Step, Propose, ReadIndex, OnAppended, OnApplied, ApplyConfChange ...
//     while (node.HasReady()) {
//       Ready ready = node.TakeReady();
//       publish ready.soft_state; send ready.messages; serve ready.read_states;
//       pass {snapshot, entries, hard_state, must_sync, messages_after_append, append_ack} to the
//       WAL stage if ready.needs_append; pass committed_entries to the apply stage
//     }
//   }
//
// The caller must follow these rules, which other files cite by number:
//
//  1. Storage writes are always asynchronous. Any number of Readys may be outstanding, and
//     TakeReady never waits for an earlier one. Write them in order. Several may share one fsync
//     (group commit).
//  2. `messages` may be sent immediately, because they do not depend on this Ready's write. A
//     leader therefore replicates while it syncs, and heartbeats and read confirmations never wait
//     for the disk.
//  3. Send `messages_after_append`, in order, once this Ready's write and all earlier writes are
//     durable. Append and vote responses promise that their state is on disk.
//  4. When a Ready's write is complete (including the fsync, if must_sync is set), pass its
//     append_ack to OnAppended, in order. The ack carries the member's own vote and append
//     response, which count only from then on. An ack from an older term marks no entries as
//     stable, because an entry may have been overwritten and restored since (the ABA problem). The
//     Ready that announced the newer term acknowledges those entries again. Dropping an ack, or
//     passing one for a failed write, violates the protocol, so the process must exit if a write
//     fails.
//  5. Apply committed_entries in order. Report progress with OnApplied, in batches of any size.
//     Delivery pauses while Config::max_applying_bytes are unreported. Entries are delivered once
//     they are durable on this member, or earlier within the limit of SetMaxUnstableBytes. Their
//     effects must then not become durable before they do. Configuration changes, and entries that
//     replace a tail of the log, are never delivered early.
//  6. A configuration change takes effect when it is applied. Call ApplyConfChange once for each
//     committed change, in order, before OnApplied for its index. If the application rejects the
//     change, make the call with node ID 0, which changes nothing. A batch ends at the first
//     change, and the next batch is delivered after OnApplied for that change. Hold back
//     messages_after_append between taking such a batch and ApplyConfChange, so that votes are
//     exchanged with the members of the current configuration. No election starts in that window in
//     any case. If a snapshot supersedes a batch that was already delivered, continue as usual: the
//     core keeps the older configuration for that batch.
//  7. `snapshot` replaces the whole log and state. Make it durable (first the snapshot file, then
//     the WAL record) before passing its append_ack; committed_entries pause until then. Queue it
//     for the apply stage after the earlier batches and before the next one. The core already uses
//     its configuration. After the ack, applied() includes the snapshot, and OnApplied may be
//     called for it. A newer snapshot may arrive in the meantime and is handled in the same way.
//  8. Serve each read in `read_states` once the backend has applied its index. Read requests are
//     tied to the leader's term: those in flight during a leader change are lost and must be
//     retried. The only voter of a cluster needs no round trip (see SoleVoterReadIndex).
//  9. The core appends to Storage (storage.h) in OnAppended. The caller creates snapshots in it,
//     evicts entries from memory and compacts it, never beyond the applied index or its last entry.
// 10. `log_reads` requests evicted entries that a follower needs. Read them from the WAL and pass
//     them to OnLogRead, at any time and in any order. Until then, that follower receives only
//     heartbeats. Each follower has at most one read outstanding. A newer read for the same
//     follower supersedes the older one, whose result may be omitted. Report failed reads too: the
//     follower then receives a snapshot.
// 11. After SetAnnounces, a follower can commit an entry before the leader does (early_commit.cc).
//     Only a read index then covers every committed entry, and the leader's commit index does not.
//
// Durability order. A term and a vote are durable before any message that depends on them is sent.
// An entry is durable before it is acknowledged or counted. A snapshot is durable before
// later entries are applied. The commit index is written with the rest but never causes a sync, so
// it may be lower after a crash. However, a crash must not keep a configuration change and lose the
// commit of the previous one, or the member could campaign with a quorum that is two changes old.
//
// Restart. Create() loads the log, HardState and snapshot from Config::storage, and the applied
// index from Config::applied. Suppose that the backend is durable up to index F and records F's
// term:
//   - If the log has F with that term, raise HardState.commit to at least F and set applied to F.
//   - Otherwise the log has lost entries that this member acknowledged, and it must not start.
// Config::conf_state is the backend's configuration, which is the one at `applied`. No Ready
// reports a commit index that was raised in this way. A caller that needs it on disk must write it
// first.
//
// Joint consensus and ConfChangeV2 are fully implemented, but the server leaves
// Config::allow_conf_change_v2 off. etcd crashes when it applies a V2 entry, and never sends a
// joint configuration.
//
// Network input is untrusted: malformed, misaddressed and impossible messages are dropped. Two
// conditions are fatal, because they mean that this member (or a majority) has lost acknowledged
// state. The first is a leader's commit index beyond the end of the local log. Operators cause it
// by wiping a data directory, so RawNode::lost_log() reports it to the caller. The second is an
// entry that conflicts with a committed entry, which fails a CHECK.
//
// These differences from etcd's Raft library are all conservative, and none changes the protocol:
//   - Vote requests wait for the write (rule 3). The library's asynchronous mode sends them
//     immediately. A vote granted for a log tail or term that a crash then loses can reach the
//     restarted candidate, which counts it. The simulation shows that this can elect two leaders in
//     one term.
//   - A leader serves reads only after committing an entry of its own term, even if it is the only
//     voter. After a restart, its commit index may be lower than the writes that it acknowledged.
//   - A leader that has removed itself never counts as the only voter.
//   - The reads that a new leader postpones are bounded, and are dropped if it loses leadership.
//   - Unparsable proposals and malformed messages are dropped where the library panics. So is a
//     change that would crash every member when applied, such as the removal of the last voter.
//   - A change that shrinks the quorum immediately releases the reads that the new quorum has
//     confirmed.
//   - Part of the log may be only on disk (rule 10). A follower that may need those entries is
//     probed with empty appends.
//
// Two extensions save a round trip if the leader and one follower are a quorum: the shortcut for
// reads (reads.cc), and early commit. Each applies only between members that support it.
//
// Lease-based reads, which depend on clocks, and quiescence are deliberately omitted. Every message
// type of the wire protocol is handled. Ready and AppendAck replace the library's local MsgStorage*
// messages.
//
// See raw_node.h for the API, raft_core.h for the state, step_{follower,candidate,leader}.cc for
// message handling, and log.h, tracker/, quorum/ and confchange/ for the building blocks. Behavior
// on the wire follows go.etcd.io/raft v3.7.0. See also sections 3.6, 4, 6.4, 9.6 and 10.2.1 of
// Ongaro's thesis.

#include "raft/config.h"
#include "raft/raw_node.h"
#include "raft/ready.h"
#include "raft/storage.h"
#include "raft/types.h"
