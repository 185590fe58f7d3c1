#pragma once
// Writes etcd's bbolt file (etcd_files.h) while the member is running, in steps of a few
// milliseconds:
//
//   EtcdDatabaseWriter writer(env, paths, store);
//   while (!*writer.Step()) Sleep();
//
// The file holds the store's contents as of the first Step. Writes to the store are not blocked. A
// file that kvorum wrote earlier stays in place until the new one is complete and durable, and is
// then replaced atomically, so a crash leaves one of the two.
//
// Threads: not thread-safe. Follows etcd server/storage/backend/backend.go (Snapshot).

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "base/files/env.h"
#include "base/status.h"
#include "mvcc/boltfile/export.h"
#include "mvcc/store/store.h"
#include "server/bootstrap/data_paths.h"

namespace kvorum::server {

class EtcdDatabaseWriter {
 public:
  // Disk space that must remain free for the WAL and for the next start.
  static constexpr uint64_t kLeftBytes = 128 << 20;

  // `env` and `store` must outlive this object.
  EtcdDatabaseWriter(Env& env, DataPaths paths, const mvcc::Store& store);
  ~EtcdDatabaseWriter();  // Removes an unfinished file.
  EtcdDatabaseWriter(const EtcdDatabaseWriter&) = delete;
  EtcdDatabaseWriter& operator=(const EtcdDatabaseWriter&) = delete;

  // Performs the next step and returns true if it was the last. Writes no file if no entry has been
  // applied yet. Returns ResourceExhausted if disk space is insufficient, DataLoss if the store
  // lacks records, InvalidArgument if a record does not fit into a bbolt file, or an I/O error. The
  // writer must not be used after an error.
  StatusOr<bool> Step();

  // Returns the applied index of the state that the next Step would write, or 0 if it writes none.
  Index writes_index() const { return file_ ? database_->position().index : Index(0); }
  // Returns the size of the file. Valid once the file is written.
  uint64_t bytes() const { return database_->bytes(); }

 private:
  Status Begin();
  Status Finish();

  Env& env_;
  const DataPaths paths_;
  const std::string part_;  // The temporary path of the incomplete file.
  const mvcc::Store& store_;

  std::optional<mvcc::boltfile::DatabaseExport> database_;  // Set by the first Step.
  std::unique_ptr<File> file_;                              // Opened once the export is planned.
  uint64_t number_ = 0;                                     // The file's bbolt transaction ID.
};

}  // namespace kvorum::server
