#include "mvcc/backend/rocksdb_options.h"

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>
#include <rocksdb/cache.h>
#include <rocksdb/env.h>
#include <rocksdb/slice_transform.h>
#include <rocksdb/table.h>

#include <cstdarg>
#include <cstdio>
#include <map>
#include <string>
#include <utility>

#include "base/clock.h"
#include "base/log.h"

namespace kvorum::mvcc {

namespace {

// The bytes that one rewrite reads, and the size of the files that it writes.
constexpr uint64_t kTableBytes = 16 << 20;

// RocksDB's own log: what it warns of goes into ours, the rest nowhere. On a full disk it repeats
// itself each second, with other numbers.
class ForwardingLogger : public rocksdb::Logger {
 public:
  ForwardingLogger() : Logger(rocksdb::InfoLogLevel::WARN_LEVEL) {}
  using Logger::Logv;
  void Logv(const char* format, va_list args) override {
    char text[1024];
    std::vsnprintf(text, sizeof(text), format, args);
    if (IsNews(text)) LOG_WARN("rocksdb", {"message", std::string_view(text)});
  }
  void LogHeader(const char*, va_list) override {}

 private:
  static constexpr Duration kRepeatInterval = std::chrono::minutes(1);
  static constexpr size_t kTextsMax = 100;

  bool IsNews(std::string text) {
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
  std::map<std::string, TimePoint> written_ ABSL_GUARDED_BY(mutex_);  // when last
};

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

  // One memory table is filled while others are written out.
  o.write_buffer_size = static_cast<size_t>(options.memtable_bytes);
  o.max_write_buffer_number = 4;
  o.min_write_buffer_number_to_merge = 1;
  // A row goes right behind the last revision, or beside its own former version (the applied
  // index): the search begins at the last row of the same bucket and first byte. One thread writes.
  o.allow_concurrent_memtable_write = false;
  o.memtable_insert_with_hint_prefix_extractor.reset(rocksdb::NewCappedPrefixTransform(2));
  o.level0_file_num_compaction_trigger = 8;
  o.level0_slowdown_writes_trigger = 40;
  o.level0_stop_writes_trigger = 64;
  // One flush and two compactions: a long rewrite must not block all others.
  o.max_background_jobs = 3;
  o.bytes_per_sync = 1 << 20;
  o.target_file_size_base = kTableBytes;
  // A compaction filter would have every file rewritten once in 30 days, and so would their age
  // alone. Nothing here is worth that: what is dead is looked for and rewritten (file_purger.h),
  // and rows do not expire.
  o.periodic_compaction_seconds = 0;
  o.ttl = 0;
  // The caller flushes what it wants durable; closing is not the moment to find the disk full.
  o.avoid_flush_during_shutdown = true;
  o.max_open_files = -1;
  // The kernel reads ahead once blocks follow each other, and while they are being worked on.
  // RocksDB's own reading ahead waits for what it asks for: scans from disk took 1.7 times as long.
  o.advise_random_on_open = false;

  // LZ4 everywhere: files move between levels unchanged, so a bottommost setting would never act.
  o.compression = rocksdb::kLZ4Compression;
  rocksdb::BlockBasedTableOptions table;
  table.block_size = 16 << 10;
  table.format_version = 5;
  // The index knows each block's first key. An iterator is set down in every younger file as well,
  // and would else read a block of each, however large its first value is.
  table.index_type = rocksdb::BlockBasedTableOptions::kBinarySearchWithFirstKey;
  table.max_auto_readahead_size = 0;
  table.checksum = rocksdb::kXXH3;  // the packaged crc32c is the slow software one
  table.block_cache = rocksdb::NewLRUCache(static_cast<size_t>(options.block_cache_bytes));
  o.table_factory.reset(rocksdb::NewBlockBasedTableFactory(table));
  return o;
}

rocksdb::CompactionOptions MakeCompactionOptions() {
  rocksdb::CompactionOptions o;
  o.compression = rocksdb::kDisableCompressionOption;  // which means the database's own
  o.output_file_size_limit = kTableBytes;
  return o;
}

}  // namespace kvorum::mvcc
