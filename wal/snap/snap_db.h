#pragma once
// Database snapshots received from a leader. `<index>.snap.db` is a bbolt file that is kept next to
// the `.snap` file of the same index until the server has built its backend from it.
//
// A transfer fails before it fills the disk, because the WAL may share that disk and must remain
// writable.
//
// A transfer is written to a file named `tmp...`, which is renamed once it is complete and synced.
// RemovePartialFiles() deletes the leftovers of a crash at startup. If two transfers of the same
// index complete, the second file replaces the first, which stays readable while it is open. The
// file and its name are durable when Commit() returns OK.
//
// A SnapDbReceiver is not thread-safe, but several may run concurrently. Follows etcd
// server/etcdserver/api/snap/db.go.

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/files/env.h"
#include "base/status.h"
#include "base/types.h"

namespace kvorum::wal::snap {

class SnapDbReceiver {
 public:
  // Opens a temporary file in `dir`, which must exist. `env` must outlive the receiver. The
  // transfer leaves at least `reserve_bytes` of disk space free.
  static StatusOr<std::unique_ptr<SnapDbReceiver>> Create(Env& env, const std::string& dir,
                                                          Index index, uint64_t reserve_bytes = 0);
  ~SnapDbReceiver();  // Removes the temporary file unless it was committed.
  SnapDbReceiver(const SnapDbReceiver&) = delete;
  SnapDbReceiver& operator=(const SnapDbReceiver&) = delete;

  // Appends to the file. Returns ResourceExhausted if there is not enough disk space.
  Status Append(std::string_view bytes);
  // Syncs the file and renames it to its final name. May be called only once.
  Status Commit();

  uint64_t bytes() const { return bytes_; }
  // Returns the file's path before Commit().
  const std::string& tmp_path() const { return tmp_path_; }

 private:
  SnapDbReceiver(Env& env, std::string dir, Index index, uint64_t reserve_bytes,
                 std::string tmp_path, std::unique_ptr<File> file);

  Env& env_;
  const std::string dir_;
  const Index index_;
  const uint64_t reserve_bytes_;
  const std::string tmp_path_;
  std::unique_ptr<File> file_;
  uint64_t bytes_ = 0;
};

// Returns "<index>.snap.db".
std::string SnapDbName(Index index);

// Returns the path of the database for `index`, or NotFound "snap: snapshot file doesn't exist".
StatusOr<std::string> FindSnapDb(Env& env, const std::string& dir, Index index);

// Deletes the databases for whose index `unneeded` returns true. A failed deletion is only logged.
// A database is needed while the WAL starts at its index and the backend built from it is not
// durable.
Status RemoveSnapDbs(Env& env, const std::string& dir, const std::function<bool(Index)>& unneeded);

// Deletes the temporary files that a crash of kvorum, etcd or their tools can leave behind:
//   tmp<number>                        a snapshot transfer
//   tmp.<term>-<index>.snap.part       a snapshot file
//   db.tmp.<number>                    etcd's defragmentation
//   db.tmp.kvorum, db.tmp.kvorumutl    a new bbolt file
Status RemovePartialFiles(Env& env, const std::string& dir);

// Deletes the oldest `.snap` files until at most `max_files` remain; 0 means unlimited. Returns the
// deleted names.
StatusOr<std::vector<std::string>> PurgeSnapFiles(Env& env, const std::string& dir,
                                                  size_t max_files);

}  // namespace kvorum::wal::snap
