#pragma once
// The layout of the data directory. It is etcd's, with the RocksDB backend added next to the WAL.
// server/datadir/core_files.h lists the files.
// Follows etcd server/storage/datadir/datadir.go.

#include <string>
#include <string_view>

#include "base/files/env.h"
#include "base/types.h"
#include "server/config.h"

namespace kvorum::server {

struct DataPaths {
  std::string data;
  std::string member;
  std::string wal;
  std::string snap;

  static DataPaths Of(const Config& config) {
    DataPaths paths;
    paths.data = config.data_dir.empty() ? config.name + ".etcd" : config.data_dir;
    paths.member = JoinPath(paths.data, "member");
    paths.wal = config.wal_dir.empty() ? JoinPath(paths.member, "wal") : config.wal_dir;
    paths.snap = JoinPath(paths.member, "snap");
    return paths;
  }
  // The bbolt file, either left by etcd or written by kvorum for etcd (etcd_files.h).
  std::string etcd_database() const { return JoinPath(snap, "db"); }
  // A checkpoint that is being received, and a complete one (server/snapshot/checkpoint_inbox.h).
  // They are on the backend's file system, so that it can take over their files.
  static constexpr std::string_view kCheckpointPrefix = "checkpoint-";
  std::string partial_checkpoint() const { return JoinPath(member, "checkpoint.tmp"); }
  std::string received_checkpoint(Index index) const {
    return JoinPath(member, std::string(kCheckpointPrefix) + std::to_string(index.value()));
  }
};

// Returns true if both paths are on the same file system, or if that cannot be determined.
inline bool OnSameFileSystem(Env& env, const std::string& one, const std::string& other) {
  const StatusOr<FileInfo> first = env.Stat(one);
  const StatusOr<FileInfo> second = env.Stat(other);
  return !first.ok() || !second.ok() || first->device == second->device;
}

}  // namespace kvorum::server
