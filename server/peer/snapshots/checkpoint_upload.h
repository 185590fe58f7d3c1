#pragma once
// The sender's side of the checkpoint transfer (checkpoint_format.md).
//
// After a broken connection it offers the same checkpoint again, and continues from the recipient's
// offsets. It gives up after kMaxFruitlessAttempts attempts in a row that have not increased them.
//
// Threads: the transfer's own thread. The functions block.

#include "base/status.h"
#include "server/peer/checkpoint.h"
#include "server/peer/snapshots/upload_channel.h"

namespace kvorum::server::peer {

inline constexpr int kMaxFruitlessAttempts = 6;

// Returns whether the recipient accepts this release's format, or an error if it does not respond.
StatusOr<bool> AcceptsCheckpoints(UploadChannel& channel);

CheckpointResult UploadCheckpoint(UploadChannel& channel, CheckpointSource& source);

}  // namespace kvorum::server::peer
