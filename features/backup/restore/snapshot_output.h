#pragma once
// SnapshotOutput writes a store as an etcd snapshot: a bbolt file followed by its SHA-256 hash.
// The file gets its name only when it is complete and durable, and never replaces another file.

#include <memory>
#include <string>
#include <string_view>

#include "base/files/env.h"
#include "base/status.h"
#include "features/backup/restore/restore.h"
#include "mvcc/store/store.h"

namespace kvorum::backup {

class SnapshotOutput {
 public:
  // `request` must outlive this.
  explicit SnapshotOutput(const RestoreRequest& request) : request_(request) {}
  ~SnapshotOutput();  // Removes the temporary file.
  SnapshotOutput(const SnapshotOutput&) = delete;
  SnapshotOutput& operator=(const SnapshotOutput&) = delete;

  // Creates a temporary file beside the request's output, so that a bad path fails before the long
  // work. Returns AlreadyExists if the output exists.
  Status Create();
  // REQUIRES: Create has succeeded.
  Status Write(const mvcc::Store& store);

 private:
  Status CheckIsNew() const;
  Status Publish();

  const RestoreRequest& request_;
  std::string part_;  // Empty unless the temporary file exists.
  std::unique_ptr<File> file_;
};

// Returns the warning for an alarm that a restore omits, given the key of its record. An alarm
// names a member of the former cluster, and would make the restored one reject writes.
std::string ClearedAlarmWarning(std::string_view record);

// Produces the snapshot of `store` and discards it, which shows that a restore could write it.
Status CheckExport(const RestoreRequest& request, const mvcc::Store& store);

}  // namespace kvorum::backup
