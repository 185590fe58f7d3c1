#pragma once
// Supplies a checkpoint of the member's backend, and the Raft snapshot that describes it, to the
// peer transport. Writes continue meanwhile; the files, index and members all belong to one commit.

#include <functional>
#include <memory>

#include "raft/types.h"
#include "server/peer/checkpoint.h"
#include "server/state/store_slot.h"

namespace kvorum::server {

// `message` is Raft's kSnap. The source replaces its snapshot with one of the current state, and
// keeps the store alive from Open on. It returns Aborted once `current_term` exceeds the message's
// term, because the recipient would ignore the message. `store` must outlive the call of Open.
std::unique_ptr<peer::CheckpointSource> NewCheckpointSource(const StoreSlot& store,
                                                            raft::Message message,
                                                            std::function<Term()> current_term);

}  // namespace kvorum::server
