#include "mvcc/backend/rocksdb_options.h"

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>
#include <rocksdb/cache.h>
#include <rocksdb/env.h>
#include <rocksdb/flush_block_policy.h>
#include <rocksdb/slice_transform.h>
#include <rocksdb/sst_partitioner.h>
#include <rocksdb/table.h>

#include <algorithm>
#include <cstdarg>
#include <cstdio>
#include <map>
#include <string>
#include <utility>

#include "base/clock.h"
#include "base/log/log.h"
#include "mvcc/backend/small_files.h"

namespace kvorum::mvcc {

namespace {

// The target size of an SST file, and thus the input size of a typical rewrite.
constexpr uint64_t kTableBytes = 16 << 20;

// Forwards RocksDB's warnings to the server log and discards the rest of its info log. Repeats are
// suppressed, because on a full disk RocksDB logs the same message with new numbers every second.
class ForwardingLogger : public rocksdb::Logger {
 public:
  ForwardingLogger() : Logger(rocksdb::InfoLogLevel::WARN_LEVEL) {}
  using Logger::Logv;
  void Logv(const char* format, va_list args) override {
    char text[1024];
    std::vsnprintf(text, sizeof(text), format, args);
    if (IsWorthLogging(text)) LOG_WARN("rocksdb", {"message", std::string_view(text)});
  }
  void LogHeader(const char*, va_list) override {}

 private:
  static constexpr Duration kRepeatInterval = std::chrono::minutes(1);
  static constexpr size_t kTextsMax = 100;

  bool IsWorthLogging(std::string text) {
    // RocksDB says this of every file that is verified on its own, without a MANIFEST.
    if (text.ends_with("opened without unique ID to verify: 0.sst")) return false;
    std::erase_if(text, [](char c) { return c >= '0' && c <= '9'; });
    const TimePoint now = SystemClock().Now();
    absl::MutexLock lock(&mutex_);
    if (written_.size() > kTextsMax) written_.clear();
    const auto [it, first] = written_.try_emplace(std::move(text), now);
    if (!first && now - it->second < kRepeatInterval) return false;
    it->second = now;
    return true;
  }

  absl::Mutex mutex_;
  std::map<std::string, TimePoint> written_ ABSL_GUARDED_BY(mutex_);  // When each was last logged.
};

// Ends a compaction's output file after the last revision, unless that would leave a small file.
// The rows of the later buckets would make the file overlap all future revisions, so the next
// compaction would rewrite it. In an import, which has no `meta` rows yet, even a small file ends
// there: the flushed files that overlap nothing move to the next level without a rewrite.
class RevisionPartitioner : public rocksdb::SstPartitioner {
 public:
  const char* Name() const override { return "kvorum.RevisionPartitioner"; }
  rocksdb::PartitionerResult ShouldPartition(const rocksdb::PartitionerRequest& request) override {
    const bool importing = IsIn(Bucket::kLocal, *request.current_user_key);
    const bool cut = (importing || request.current_output_file_size >= kSmallFileBytes) &&
                     IsIn(Bucket::kKey, *request.prev_user_key) &&
                     !IsIn(Bucket::kKey, *request.current_user_key);
    return cut ? rocksdb::kRequired : rocksdb::kNotRequired;
  }
  bool CanDoTrivialMove(const rocksdb::Slice&, const rocksdb::Slice&) override { return true; }

 private:
  static bool IsIn(Bucket bucket, const rocksdb::Slice& key) {
    return !key.empty() && key[0] == static_cast<char>(bucket);
  }
};

class RevisionPartitionerFactory : public rocksdb::SstPartitionerFactory {
 public:
  const char* Name() const override { return "kvorum.RevisionPartitionerFactory"; }
  std::unique_ptr<rocksdb::SstPartitioner> CreatePartitioner(
      const rocksdb::SstPartitioner::Context&) const override {
    return std::make_unique<RevisionPartitioner>();
  }
};

// Ends a data block at kBlockBytes, because a range read decompresses about one block for each key.
// Two rows below kLoneRowBytes may exceed that size, though: a Kubernetes pod compresses a quarter
// worse alone, which costs disk space, CPU time for writes, and time for a catch-up.
class BlockPolicy : public rocksdb::FlushBlockPolicy {
 public:
  // Returns true if this row starts a new block.
  bool Update(const rocksdb::Slice& key, const rocksdb::Slice& value) override {
    const size_t bytes = key.size() + value.size();
    const bool lone = rows_ > 0 && std::max(bytes_, bytes) >= kLoneRowBytes;
    const bool full = lone || (rows_ > 1 && bytes_ + bytes > kBlockBytes);
    if (full) bytes_ = rows_ = 0;
    bytes_ += bytes;
    ++rows_;
    return full;
  }

 private:
  static constexpr size_t kLoneRowBytes = 16 << 10;

  size_t bytes_ = 0;
  size_t rows_ = 0;
};

class BlockPolicyFactory : public rocksdb::FlushBlockPolicyFactory {
 public:
  const char* Name() const override { return "kvorum.BlockPolicyFactory"; }
  rocksdb::FlushBlockPolicy* NewFlushBlockPolicy(const rocksdb::BlockBasedTableOptions&,
                                                 const rocksdb::BlockBuilder&) const override {
    return new BlockPolicy();
  }
};

// Sets the options whose defaults differ between RocksDB 7.8 and 11.8 to those of 7.8, so that all
// builds behave alike and open each other's data directories.
void PinDefaults(rocksdb::Options* o, rocksdb::BlockBasedTableOptions* table) {
  table->format_version = 5;  // RocksDB before 8.6 cannot read version 6.
  o->write_dbid_to_manifest = false;
  // file_purger.h relies on level 0 being compacted into level 1.
  o->level_compaction_dynamic_level_bytes = false;
  o->compaction_readahead_size = 0;  // The kernel reads ahead.
#if KVORUM_ROCKSDB_SINCE(10, 8)
  o->max_manifest_space_amp_pct = 0;  // Otherwise the MANIFEST exceeds max_manifest_file_size.
#endif
#if !KVORUM_ROCKSDB_SINCE(10, 2)
  // Nothing reads the OPTIONS file, so a failure to write it need not prevent a start. Later
  // versions always fail, but a member opens its backend only if the disk has space for that file.
  o->fail_if_options_file_error = false;
#endif
}

}  // namespace

rocksdb::Options MakeRocksDbOptions(const BackendOptions& options, rocksdb::Env* rocksdb_env) {
  rocksdb::Options o;
  o.env = rocksdb_env;
  o.create_if_missing = options.create;
  o.error_if_exists = options.create;
  o.paranoid_checks = true;
  o.info_log = std::make_shared<ForwardingLogger>();
  o.info_log_level = rocksdb::InfoLogLevel::WARN_LEVEL;
  o.stats_dump_period_sec = 0;
  o.stats_persist_period_sec = 0;

  // One memtable accepts writes while the others are flushed.
  o.write_buffer_size = static_cast<size_t>(options.memtable_bytes);
  o.max_write_buffer_number = 4;
  o.min_write_buffer_number_to_merge = 1;
  // A new row follows the last revision or its own previous version (the applied index), so inserts
  // start from a hint per bucket and first key byte. There is only one writer thread.
  o.allow_concurrent_memtable_write = false;
  o.memtable_insert_with_hint_prefix_extractor.reset(rocksdb::NewCappedPrefixTransform(2));
  o.disable_auto_compactions = !options.background_compactions;
  o.level0_file_num_compaction_trigger = 8;
  o.level0_slowdown_writes_trigger = 40;
  o.level0_stop_writes_trigger = 64;
  // One flush and two compactions, so that a long compaction does not block all others. They mostly
  // wait for the disk, so their number does not depend on the CPU budget.
  o.max_background_jobs = 3;
  o.bytes_per_sync = 1 << 20;
  o.target_file_size_base = kTableBytes;
  o.sst_partitioner_factory = std::make_shared<RevisionPartitionerFactory>();
  // With a compaction filter, RocksDB would rewrite every file after 30 days, and the TTL would do
  // the same. Neither is needed, because rows do not expire and file_purger.h finds the dead ones.
  o.periodic_compaction_seconds = 0;
  o.ttl = 0;
  // The caller flushes what must be durable. Closing must not fail on a full disk.
  o.avoid_flush_during_shutdown = true;
  // The MANIFEST grows with each flush and compaction, by default to 1 GiB before it is replaced.
  o.max_manifest_file_size = 1 << 20;
  // Open files stay readable if the data directory is lost.
  o.max_open_files = -1;
  // By default, each open starts 15 more threads, and aborts the process if one fails to start. A
  // running member opens a backend when it receives a snapshot.
  o.max_file_opening_threads = 1;
  // Let the kernel read ahead asynchronously for sequential access. RocksDB's own readahead is
  // synchronous and made scans from disk 1.7 times slower.
  o.advise_random_on_open = false;

  // All levels use LZ4. Files move between levels unchanged, so a bottommost setting would have no
  // effect.
  o.compression = rocksdb::kLZ4Compression;
  rocksdb::BlockBasedTableOptions table;
  table.flush_block_policy_factory = std::make_shared<BlockPolicyFactory>();
  // Store each block's first key in the index. A seek also positions the iterator in every newer
  // file, and would otherwise read a block from each, however large its first value is.
  table.index_type = rocksdb::BlockBasedTableOptions::kBinarySearchWithFirstKey;
  // Indexes stay in memory. Delta encoding saves a third of that, and a longer run slows lookups.
  table.index_block_restart_interval = 4;
  table.max_auto_readahead_size = 0;
  table.checksum = rocksdb::kXXH3;  // The packaged build has only a slow software CRC-32C.
  table.block_cache = rocksdb::NewLRUCache(static_cast<size_t>(options.block_cache_bytes));
  PinDefaults(&o, &table);
  o.table_factory.reset(rocksdb::NewBlockBasedTableFactory(table));
  return o;
}

void KeepFewFilesOpen(rocksdb::Options* options) {
  options->max_open_files = 32;
  options->table_cache_numshardbits = 0;  // Each shard would keep at least one file open.
  options->disable_auto_compactions = true;
}

rocksdb::CompactionOptions MakeCompactionOptions() {
  rocksdb::CompactionOptions o;
  o.compression = rocksdb::kDisableCompressionOption;  // Selects the database's own compression.
  o.output_file_size_limit = kTableBytes;
  return o;
}

rocksdb::Status OpenDb(const rocksdb::Options& options, const std::string& directory,
                       DbAccess access, std::unique_ptr<rocksdb::DB>* db) {
  const auto open = [&](auto* result) {
    return access == DbAccess::kReadOnly ? rocksdb::DB::OpenForReadOnly(options, directory, result)
                                         : rocksdb::DB::Open(options, directory, result);
  };
#if KVORUM_ROCKSDB_SINCE(9, 11)
  return open(db);
#else
  rocksdb::DB* opened = nullptr;
  rocksdb::Status status = open(&opened);
  db->reset(opened);
  return status;
#endif
}

}  // namespace kvorum::mvcc
