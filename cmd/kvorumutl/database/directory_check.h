#pragma once
// Verifies every file of a data directory and collects all problems. Nothing here writes.
//
// It runs the checks of startup (server/bootstrap/start_plan.h), which stop at the first
// problem, and then reads each WAL segment, SST file and snapshot file on its own.

#include <optional>
#include <string>
#include <vector>

#include "cmd/cli/command.h"
#include "server/bootstrap/start_plan.h"
#include "server/datadir/data_paths.h"

namespace kvorum::utl {

struct Finding {
  std::string file;
  std::string cause;
  std::string next_step;
};

struct DirectoryReport {
  std::vector<Finding> errors;
  std::vector<Finding> notices;  // Conditions that are not damage.
  server::StartAction next_start = server::StartAction::kRefuse;
  std::optional<server::WalFacts> wal;  // Absent if startup would refuse the directory as damaged.
  std::optional<Index> applied;         // Absent if there is no usable RocksDB backend.
  int wal_segments = 0;
  int sst_files = 0;
  int snapshot_files = 0;
};

// Uses as much memory as a server for the key index. REQUIRES: no server runs on the directory.
DirectoryReport CheckDirectory(const server::DataPaths& paths, const cli::CommandContext& context);

}  // namespace kvorum::utl
