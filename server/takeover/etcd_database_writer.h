#pragma once
// Writes etcd's bbolt file (etcd_files.h) while the member is running, in steps of a few
// milliseconds:
//
//   EtcdDatabaseWriter writer(env, paths, store);
//   while (!*writer.Step()) Sleep();
//
// The file holds the store's contents as of the first Step. Writes to the store are not blocked. A
// rewrite replaces the old file atomically, once the new one is complete and durable. An append
// adds pages to the old file, and then switches to them with a meta page. In both cases, a crash or
// a concurrent copy yields the old or the new contents.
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
#include "server/datadir/data_paths.h"

namespace kvorum::mvcc::boltfile {
class DatabaseUpdate;
}  // namespace kvorum::mvcc::boltfile

namespace kvorum::server {

// Identifies the contents of a bbolt file that EtcdDatabaseWriter has written.
struct WrittenDatabase {
  uint64_t txid = 0;
  Revision revision;
  uint64_t bytes = 0;  // Up to the last page.
};

class EtcdDatabaseWriter {
 public:
  // Disk space that must remain free for the WAL and for the next start.
  static constexpr uint64_t kLeftBytes = 128 << 20;

  // Whether the file ends with a hole for later appends. They never change the file's size, because
  // tar reads the size before the contents.
  enum class Reserve { kNo, kYes };
  // Prepares a rewrite. `env` and `store` must outlive this object.
  EtcdDatabaseWriter(Env& env, DataPaths paths, const mvcc::Store& store,
                     Reserve reserve = Reserve::kNo);
  // Prepares an append to `base`. REQUIRES: it was written from `store`, and no compaction after
  // its revision finishes before the first Step.
  EtcdDatabaseWriter(Env& env, DataPaths paths, mvcc::Store& store, const WrittenDatabase& base,
                     uint64_t bytes_max);
  ~EtcdDatabaseWriter();  // Removes an unfinished file.
  EtcdDatabaseWriter(const EtcdDatabaseWriter&) = delete;
  EtcdDatabaseWriter& operator=(const EtcdDatabaseWriter&) = delete;

  // Performs the next step and returns true if it was the last. Writes no file if no entry has been
  // applied yet. Returns ResourceExhausted if disk space is insufficient, DataLoss if the store
  // lacks records, InvalidArgument if a record does not fit into a bbolt file, or an I/O error. An
  // append also fails if the file has changed, is damaged or would exceed its reserve or
  // `bytes_max`. The writer must not be used after an error.
  StatusOr<bool> Step();

  // Returns the applied index of the state that the next Step could publish, or 0 if there is none.
  Index writes_index() const { return index_; }
  bool appends() const { return backend_ != nullptr; }
  // Describes the file after the last Step. Before that, the revision is a lower bound.
  const WrittenDatabase& result() const { return result_; }

 private:
  StatusOr<bool> StepRewrite();
  Status FinishRewrite();
  StatusOr<bool> StepAppend();
  Status BeginAppend();

  Env& env_;
  const DataPaths paths_;
  const mvcc::Store& store_;
  std::unique_ptr<File> file_;
  Index index_;
  WrittenDatabase result_;

  const Reserve reserve_ = Reserve::kNo;
  std::optional<mvcc::boltfile::DatabaseExport> database_;  // Set by the first Step of a rewrite.

  mvcc::Backend* const backend_ = nullptr;  // Set for an append.
  const uint64_t bytes_max_ = 0;
  std::unique_ptr<mvcc::boltfile::DatabaseUpdate> update_;
};

}  // namespace kvorum::server
