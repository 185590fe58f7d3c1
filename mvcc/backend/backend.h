#pragma once
// Backend is the persistent storage under the store: one ordered map per bucket, on RocksDB.
//
// Each Commit atomically writes everything put or deleted through batch() since the last one,
// together with the applied index, its term and the counters. A crash leaves a prefix of whole
// commits, at least up to FlushedIndex(). RocksDB's own WAL is disabled, because lost commits are
// replayed from the Raft log.
//
// batch() and Commit belong to the apply thread. Unless noted, the other methods are thread-safe.
//
// ResourceExhausted means that the disk is full: the batch is kept, Commit may be retried, and
// reads continue. Unavailable is transient and may also be retried. DataLoss means that a row or
// block is corrupt, and this member's store must no longer be used. After any other error
// (Internal), the process must exit.

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/files/env.h"
#include "base/status.h"
#include "base/types.h"
#include "mvcc/backend/row_summaries.h"
#include "mvcc/backend/schema.h"

namespace kvorum::mvcc {

class RevisionSet;

// The usual size of an SST block before compression. Blocks of large rows exceed it.
inline constexpr size_t kBlockBytes = 4 << 10;

// Returns true if a call that failed with `status` lost nothing and may be retried.
inline bool MayRepeat(const Status& status) {
  return absl::IsResourceExhausted(status) || absl::IsUnavailable(status);
}

// kvorum's own bookkeeping, written with every commit.
struct Counters {
  Revision current_revision;
  // The number of rows in the `key` bucket that logically exist (the revisions in the index).
  int64_t key_rows = 0;
  // Logical size of all rows, and its high-water mark since the last defragmentation.
  int64_t size_in_use_bytes = 0;
  int64_t size_bytes = 0;

  std::string Encode() const;
  static std::optional<Counters> Parse(std::string_view bytes);
};

// The position of a commit in the Raft log.
struct CommitPosition {
  Index index;
  Term term;
  // The JSON of a ConfState, when a membership change was applied since the last commit.
  std::optional<std::string> conf_state;
};

// The access pattern of an iterator.
enum class Reading {
  kLookups,  // Reads a few rows and fills the block cache.
  kScan,     // Reads many rows and does not fill the block cache.
};

// A consistent view of a key range in one bucket, or of all rows, as of its creation. It pins its
// SST files and their disk space, so release it promptly. Not thread-safe. The caller must check
// status() when Valid() becomes false.
class Iterator {
 public:
  virtual ~Iterator() = default;
  virtual bool Valid() const = 0;
  virtual void Next() = 0;
  virtual void Seek(std::string_view key) = 0;  // Moves to the first key >= `key` in the bucket.
  virtual Bucket bucket() const = 0;
  virtual std::string_view key() const = 0;  // Without the bucket tag. Valid until Next.
  virtual std::string_view value() const = 0;
  virtual Status status() const = 0;
};

// The apply thread's pending write batch.
class Batch {
 public:
  virtual ~Batch() = default;
  virtual void Put(Bucket bucket, std::string_view key, std::string_view value) = 0;
  virtual void Delete(Bucket bucket, std::string_view key) = 0;
  // Returns the row's pending value, or else its committed value. Not for Bucket::kKey.
  virtual StatusOr<std::optional<std::string>> Get(Bucket bucket, std::string_view key) = 0;
  virtual bool empty() const = 0;
};

enum class PurgeResult {
  kRewrote,
  kBusy,     // The candidate files are being compacted or measured. Retry shortly.
  kNothing,  // No file has enough purgeable rows.
};

// Receives each row of bucket `key`. `value` is empty unless the row itself had to be read. An
// error stops the scan.
using HistoryVisitor = std::function<Status(const RowSummary& summary, std::string_view value)>;

// The files that make up a backend after one commit, which another member can open as its own
// (checkpoint_dir.h). They are the state that a crash could have left, so they include
// Bucket::kLocal and compacted rows that are not purged yet. A checkpoint pins their disk space,
// and must not outlive its backend. Not thread-safe.
class Checkpoint {
 public:
  struct FileSize {
    std::string name;
    uint64_t bytes = 0;
  };

  virtual ~Checkpoint() = default;
  // Returns a random number that identifies the open backend. File names are reused after a crash.
  virtual uint64_t origin() const = 0;
  virtual const std::vector<FileSize>& files() const = 0;
  // Returns up to `max_bytes` of files()[file], without verifying any checksum. REQUIRES: `offset`
  // is less than the file's size.
  virtual StatusOr<std::string> Read(size_t file, uint64_t offset, size_t max_bytes) = 0;
  // Visits the rows of the buckets `cluster`, `members`, `members_removed` and `meta`.
  virtual Status VisitMembership(const std::function<Status(const Iterator&)>& visit) = 0;
};

// Blocks until the commits up to an applied index may become durable. Returns false if they cannot
// for now, which fails the flush as a full disk does.
using FlushBarrier = std::function<bool(Index)>;

class Backend {
 public:
  virtual ~Backend() = default;

  virtual Batch& batch() = 0;
  // Atomically writes the batch, `position` and `counters`. See above for errors.
  virtual Status Commit(const CommitPosition& position, const Counters& counters) = 0;
  // Returns the net change in the logical size of all buckets except `key` since the last call.
  // Apply thread only.
  virtual int64_t TakeSizeDelta() = 0;

  virtual StatusOr<std::optional<std::string>> Get(Bucket bucket, std::string_view key) = 0;
  // Returns one value for each of the ascending `keys`. If a row needs a disk wait, it starts a
  // readahead and leaves the value empty, and the caller must call Get later. Only Get reports
  // errors and missing rows. It needs memory for the blocks of all these rows at once.
  virtual std::vector<std::string> TryGet(Bucket, std::span<const std::string> keys) {
    return std::vector<std::string>(keys.size());
  }
  // Returns an iterator at the first of the rows with first <= key < last. An empty `last` means
  // the end of the bucket.
  virtual std::unique_ptr<Iterator> NewIterator(Bucket bucket, std::string_view first = {},
                                                std::string_view last = {},
                                                Reading reading = Reading::kLookups) = 0;
  // Returns an iterator over all rows in bucket order, with Bucket::kLocal last.
  virtual std::unique_ptr<Iterator> NewFullIterator() = 0;
  // Like NewFullIterator, for a caller that needs the lengths of all rows first and reads the rows
  // after Seek(""). In the first pass, values in bucket `key` have the right length but arbitrary
  // content, and rows that were already purged may appear.
  virtual std::unique_ptr<Iterator> NewTwoPassIterator() = 0;
  // Visits all rows of bucket `key` in order. Large values are not read, so corruption in them is
  // not detected. REQUIRES: all commits have been flushed, and no Commit is concurrent.
  virtual Status VisitHistory(const HistoryVisitor& visit) = 0;

  // Returns the applied index of the last durable commit, or 0 if there is none. It is cheap unless
  // a flush has completed since the last call.
  virtual StatusOr<Index> FlushedIndex() = 0;
  // Returns the row as it would be after a crash now, or nullopt if it would be absent.
  virtual StatusOr<std::optional<std::string>> GetFlushed(Bucket bucket, std::string_view key) = 0;
  // Starts flushing the memtables, immediately or as soon as possible. Does not wait.
  virtual Status RequestFlush() = 0;
  // Flushes the memtables and waits. All earlier commits are durable on return.
  virtual Status Flush() = 0;
  // Flushes, and returns a checkpoint that has all earlier commits. Later commits continue.
  virtual StatusOr<std::unique_ptr<Checkpoint>> NewCheckpoint() {
    return absl::UnimplementedError("this backend has no checkpoints");
  }
  // Returns the free disk space minus the size of the memtables. A negative result means that a
  // flush may not fit.
  virtual StatusOr<int64_t> BytesLeft() = 0;
  // Sets a callback that runs on a RocksDB thread after each flush. It must be fast and must not
  // call the backend. Set it before the first commit.
  virtual void SetFlushListener(std::function<void()> listener) = 0;
  // Makes every flush pass `barrier` before it writes anything. The barrier runs on a RocksDB
  // thread, and must not call the backend.
  virtual void SetFlushBarrier(FlushBarrier barrier) = 0;

  // Lets RocksDB compactions drop the rows of the `key` bucket whose revision is in `dead`.
  // Replaces the previous set. See compaction.h for when a row may be included.
  virtual void SetPurgeable(std::shared_ptr<const RevisionSet> dead) = 0;
  // Rewrites one SST file (or a few overlapping level-0 files) in which at least one row, and at
  // least the fraction `dead_share` of the bytes, is purgeable. This takes about 50 ms per 16 MB.
  // With a share of 0, kNothing means that no purgeable row is left. Files with the highest dead
  // fraction come first, because a rewrite needs free space for the surviving rows. Returns
  // ResourceExhausted if no candidate fits. Without a candidate, it merges small files instead.
  virtual StatusOr<PurgeResult> PurgeOneFile(double dead_share) = 0;
};

struct BackendOptions {
  Env* env = nullptr;
  std::string directory;
  // If false, a missing or empty directory is an error, so that a lost database is never mistaken
  // for a new member.
  bool create = false;
  // Opens the files without locking or modifying anything. Commits and flushes fail.
  bool read_only = false;
  // If false, RocksDB starts no compactions by itself.
  bool background_compactions = true;
  int64_t memtable_bytes = 16 << 20;
  int64_t block_cache_bytes = 32 << 20;
};
StatusOr<std::unique_ptr<Backend>> OpenBackend(const BackendOptions& options);

}  // namespace kvorum::mvcc
