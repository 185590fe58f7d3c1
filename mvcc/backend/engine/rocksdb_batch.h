#pragma once
// RocksDbBatch is the apply thread's pending write. It wraps a rocksdb::WriteBatch, lets the caller
// read its own writes and tracks the change in logical size.

#include <rocksdb/db.h>
#include <rocksdb/write_batch.h>

#include <map>
#include <optional>
#include <string>

#include "mvcc/backend/backend.h"

namespace kvorum::mvcc {

// Not thread-safe. `db` must outlive it.
class RocksDbBatch : public Batch {
 public:
  explicit RocksDbBatch(rocksdb::DB& db) : db_(db) {}

  void Put(Bucket bucket, std::string_view key, std::string_view value) override;
  void Delete(Bucket bucket, std::string_view key) override;
  StatusOr<std::optional<std::string>> Get(Bucket bucket, std::string_view key) override;
  bool empty() const override { return batch_.Count() == 0; }

  // Adds the rows for `position` and `counters` and writes the batch. On failure the batch is kept,
  // and Write may be retried. Without an index, unchanged counters are omitted, so that the flushed
  // files of an import do not overlap.
  Status Write(const CommitPosition& position, const Counters& counters);
  // Returns true if the batch is as large as that of a large deletion.
  bool large() const;
  // Returns the change in logical size since the previous call.
  int64_t TakeSizeDelta();

 private:
  // Returns the row's current logical size, or 0 if it is absent.
  int64_t SizeOf(const std::string& backend_key);
  void Overlay(const std::string& backend_key, std::optional<std::string> value);

  rocksdb::DB& db_;
  rocksdb::WriteBatch batch_;
  // Pending rows of etcd's buckets other than `key`, by backend key. Deletions are nullopt.
  std::map<std::string, std::optional<std::string>, std::less<>> overlay_;
  int64_t size_delta_ = 0;
  std::string written_counters_;  // Encoded; empty before the first Write.
  // The first read error during size tracking. Write returns it.
  Status failed_read_;
};

// Returns the value of one row, or nullopt if it is absent.
StatusOr<std::optional<std::string>> ReadRocksDb(rocksdb::DB& db,
                                                 const rocksdb::ReadOptions& options,
                                                 const std::string& backend_key);

}  // namespace kvorum::mvcc
