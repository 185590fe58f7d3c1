#pragma once
// Builds as much of a member's state as its damaged backend and its WAL yield. It only reads them.
//
//   1. The intact records of all SST files are copied to a temporary backend (salvage_backend.h).
//   2. If files are damaged, but the WAL continues the state before them, or an empty one, that
//      state replaces the copy, and nothing is lost.
//   3. The WAL's later entries are applied (salvage_wal.h).
//
// No record that fails a checksum is used. The salvage fails if the damage may hide auth records or
// a change to them, or if entries that it cannot apply show such a change.

#include <string>
#include <vector>

#include "base/status.h"
#include "cmd/cli/command.h"
#include "cmd/kvorumutl/database/export_source.h"
#include "server/datadir/data_paths.h"

namespace kvorum::utl {

// Passes the state to `write`, and returns a sentence for each damaged file and each kind of loss.
// `work_dir` is replaced, and is removed at the end. With `discard_auth`, the state has no users
// and no roles, and authentication is disabled.
StatusOr<std::vector<std::string>> Salvage(const server::DataPaths& paths, Duration timeout,
                                           const std::string& work_dir, bool discard_auth,
                                           const StateWriter& write,
                                           const cli::CommandContext& context);

}  // namespace kvorum::utl
