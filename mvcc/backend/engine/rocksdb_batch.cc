#include "mvcc/backend/engine/rocksdb_batch.h"

#include "base/check.h"
#include "mvcc/backend/status_convert.h"

namespace kvorum::mvcc {

namespace {

// The buffer of a larger batch, such as that of a large deletion, is freed instead of reused.
constexpr size_t kMaxReusedBatchBytes = 8 << 20;

// Returns true if the batch tracks the bucket's rows for reads and sizes. It does not track `key`,
// which the store's index covers, or kLocal.
bool KeptHere(Bucket bucket) { return bucket != Bucket::kKey && bucket != Bucket::kLocal; }

}  // namespace

StatusOr<std::optional<std::string>> ReadRocksDb(rocksdb::DB& db,
                                                 const rocksdb::ReadOptions& options,
                                                 const std::string& backend_key) {
  std::string value;
  const rocksdb::Status status = db.Get(options, db.DefaultColumnFamily(), backend_key, &value);
  if (status.IsNotFound()) return std::optional<std::string>();
  if (!status.ok()) return FromRocksDb(status);
  return std::optional<std::string>(std::move(value));
}

void RocksDbBatch::Put(Bucket bucket, std::string_view key, std::string_view value) {
  const std::string backend_key = BackendKey(bucket, key);
  batch_.Put(backend_key, rocksdb::Slice(value.data(), value.size()));
  if (!KeptHere(bucket)) return;
  if (CountsForSize(bucket)) {
    size_delta_ += LogicalRowBytes(key.size(), value.size()) - SizeOf(backend_key);
  }
  Overlay(backend_key, std::string(value));
}

void RocksDbBatch::Delete(Bucket bucket, std::string_view key) {
  const std::string backend_key = BackendKey(bucket, key);
  batch_.Delete(backend_key);
  if (!KeptHere(bucket)) return;
  if (CountsForSize(bucket)) size_delta_ -= SizeOf(backend_key);
  Overlay(backend_key, std::nullopt);
}

void RocksDbBatch::Overlay(const std::string& backend_key, std::optional<std::string> value) {
  overlay_.insert_or_assign(backend_key, std::move(value));
}

int64_t RocksDbBatch::SizeOf(const std::string& backend_key) {
  const StatusOr<std::optional<std::string>> row =
      Get(static_cast<Bucket>(backend_key[0]), std::string_view(backend_key).substr(1));
  if (!row.ok()) {
    failed_read_.Update(row.status());
    return 0;
  }
  return row->has_value() ? LogicalRowBytes(backend_key.size() - 1, (*row)->size()) : 0;
}

StatusOr<std::optional<std::string>> RocksDbBatch::Get(Bucket bucket, std::string_view key) {
  CHECK(bucket != Bucket::kKey);
  const std::string backend_key = BackendKey(bucket, key);
  const auto it = overlay_.find(backend_key);
  if (it != overlay_.end()) return it->second;
  return ReadRocksDb(db_, rocksdb::ReadOptions(), backend_key);
}

Status RocksDbBatch::Write(const CommitPosition& position, const Counters& counters) {
  RETURN_IF_ERROR(failed_read_);
  batch_.SetSavePoint();
  const auto put = [this](Bucket bucket, std::string_view key, std::string_view value) {
    batch_.Put(BackendKey(bucket, key), rocksdb::Slice(value.data(), value.size()));
  };
  if (position.index.value() > 0) {
    put(Bucket::kMeta, kConsistentIndexKey, BigEndian64(position.index.value()));
  }
  if (position.term.value() > 0) put(Bucket::kMeta, kTermKey, BigEndian64(position.term.value()));
  if (position.conf_state) put(Bucket::kMeta, kConfStateKey, *position.conf_state);
  std::string encoded_counters = counters.Encode();
  if (position.index.value() > 0 || encoded_counters != written_counters_) {
    put(Bucket::kLocal, kCountersKey, encoded_counters);
  }

  rocksdb::WriteOptions options;
  options.disableWAL = true;
  const rocksdb::Status written = db_.Write(options, &batch_);
  if (!written.ok()) {
    // The next attempt adds its own position. Without the rollback the batch would keep growing
    // during hours of retries on a full disk.
    batch_.RollbackToSavePoint();
    return FromRocksDb(written);
  }
  if (large()) batch_ = rocksdb::WriteBatch();
  batch_.Clear();
  overlay_.clear();
  written_counters_ = std::move(encoded_counters);
  return absl::OkStatus();
}

bool RocksDbBatch::large() const { return batch_.GetDataSize() > kMaxReusedBatchBytes; }

int64_t RocksDbBatch::TakeSizeDelta() { return std::exchange(size_delta_, 0); }

}  // namespace kvorum::mvcc
