#pragma once
// The options of a RawNode, which are fixed at construction.

#include <cstdint>
#include <functional>
#include <limits>
#include <optional>
#include <string_view>

#include "base/random.h"
#include "base/status.h"
#include "raft/storage.h"
#include "raft/types.h"

namespace kvorum::raft {

enum class TraceLevel : uint8_t { kDebug, kInfo, kWarning };

struct Config {
  static constexpr uint64_t kNoLimit = std::numeric_limits<uint64_t>::max();

  // This member's ID. It must not be 0 or one of the two highest values, which etcd's Raft library
  // reserves for its storage threads.
  MemberId id;

  // A follower campaigns after it has received nothing from a leader for a random number of ticks
  // in [election_timeout_ticks, 2 * election_timeout_ticks).
  int election_timeout_ticks = 10;
  int heartbeat_ticks = 1;

  // The recovered HardState, snapshot metadata and entries. Must outlive the node, which adds new
  // entries and received snapshots to it. storage.h lists the caller's remaining duties.
  MemoryStorage* storage = nullptr;
  // The last index that the state machine has applied. Entries up to it are not delivered again. It
  // must lie between the storage's snapshot index (0 selects that index) and HardState.commit. See
  // "Restart" in raft.h.
  Index applied;
  // The configuration at `applied`, if it differs from that of the storage's snapshot.
  std::optional<ConfState> conf_state;
  // Randomizes the election timeouts. Must outlive the node.
  Random* random = nullptr;

  // Maximum encoded size of the entries in one kApp. At least one entry is always sent.
  uint64_t max_message_bytes = 1 << 20;
  // Maximum size of the entries delivered for applying but not yet reported to OnApplied. 0 selects
  // max_message_bytes.
  uint64_t max_applying_bytes = 0;
  // The leader rejects proposals that would raise the uncommitted payload above this size. 0 means
  // unlimited.
  uint64_t max_uncommitted_bytes = 0;
  // Maximum number and size of the unacknowledged kApp messages per follower. A byte limit of 0
  // means unlimited.
  int max_inflight_messages = 512;
  uint64_t max_inflight_bytes = 0;

  // Makes a leader step down if a quorum has not responded for an election timeout, and makes
  // members ignore vote requests while they have an active leader.
  bool check_quorum = true;
  // Makes a candidate win a pre-vote before it increments its term.
  bool pre_vote = true;

  // Makes a follower reject proposals instead of forwarding them to the leader.
  bool disable_proposal_forwarding = false;
  // Allows ConfChangeV2, and therefore joint consensus. The server leaves this off, because etcd
  // crashes when it applies a V2 entry. Such an entry is then rejected even if a peer proposes it.
  bool allow_conf_change_v2 = false;
  // Skips the check that only one configuration change is unapplied at a time. For tests only.
  bool disable_conf_change_validation = false;
  // Makes a leader that has been removed or demoted step down immediately. By default it continues
  // to lead, without counting towards the quorum, until another member takes over.
  bool step_down_on_removal = false;

  // Returns true for an entry that no follower may commit before the leader has. May be empty.
  std::function<bool(const Entry&)> needs_leader_commit;

  // Logs role changes, elections, transfers and rejections, on the thread that drives the node. It
  // is never called per message or entry in normal operation. May be empty.
  std::function<void(TraceLevel, std::string_view)> trace;

  // Returns InvalidArgument, naming the first invalid field.
  Status Validate() const;
};

}  // namespace kvorum::raft
