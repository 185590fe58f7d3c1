#pragma once
// Turns the files of another member's Checkpoint (backend.h) into a backend of this member.
//
// The caller writes the files to an empty directory, after CheckCheckpointFile has accepted their
// names, and passes each to VerifyCheckpointFile. AdoptCheckpoint then makes the directory a
// backend that belongs to this member, and CloneCheckpoint creates a store directory from it.
//
// Damage in these files is returned as DataLoss. It never reaches the handler of corruption.h,
// because it is not damage of this member's own backend.

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "base/files/env.h"
#include "base/status.h"
#include "mvcc/backend/backend.h"
#include "mvcc/backend/directory/store_dir.h"

namespace kvorum::mvcc {

// Returns InvalidArgument unless a checkpoint can have a file of this name and size. An accepted
// name is safe to use in a path.
Status CheckCheckpointFile(std::string_view name, uint64_t bytes);
// Returns true if the file has the same contents in all checkpoints with the same origin.
bool IsImmutableCheckpointFile(std::string_view name);
// Verifies all checksums of a complete file, in bounded memory.
Status VerifyCheckpointFile(Env& env, const std::string& dir, const std::string& name);

// Opens the checkpoint in `dir`, durably replaces the rows that describe the sender, and returns
// the backend, which runs no compactions. Returns FailedPrecondition if the checkpoint is from
// another cluster.
StatusOr<std::unique_ptr<Backend>> AdoptCheckpoint(Env& env, const std::string& dir,
                                                   const StoreIdentity& identity);
// Verifies all files of an adopted checkpoint and its owner, and returns the backend, read-only.
StatusOr<std::unique_ptr<Backend>> InspectCheckpoint(Env& env, const std::string& dir,
                                                     const StoreIdentity& identity);
// Creates the directory `to` with the files of the adopted checkpoint in `from`, and syncs it. The
// SST files are hard links, or copies if the file system has no links. `from` stays valid whatever
// happens to `to`. REQUIRES: `to` is missing or empty.
Status CloneCheckpoint(Env& env, const std::string& from, const std::string& to);

}  // namespace kvorum::mvcc
