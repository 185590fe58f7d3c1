#pragma once
// The RocksDB compaction filter that drops dead rows, and the SST properties that identify the
// files worth rewriting. A row is dead once an etcd compaction has made its revision obsolete, and
// the dead set contains all such revisions (mvcc/store/compaction.h).

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>
#include <rocksdb/compaction_filter.h>
#include <rocksdb/table_properties.h>

#include <memory>
#include <optional>
#include <string_view>

#include "mvcc/revision_set.h"

namespace kvorum::mvcc {

// Each RocksDB compaction uses the dead set that was current when it began. Thread-safe.
class PurgeFilterFactory : public rocksdb::CompactionFilterFactory {
 public:
  const char* Name() const override { return "kvorum.PurgeFilter"; }
  std::unique_ptr<rocksdb::CompactionFilter> CreateCompactionFilter(
      const rocksdb::CompactionFilter::Context& context) override;

  void Set(std::shared_ptr<const RevisionSet> dead);
  // Returns null before the first Set.
  std::shared_ptr<const RevisionSet> Get() const;

 private:
  mutable absl::Mutex mutex_;
  std::shared_ptr<const RevisionSet> dead_ ABSL_GUARDED_BY(mutex_);
};

// Describes the rows of bucket `key` in one SST file. The file's smallest and largest keys cannot
// be used for this, because it also holds other buckets.
struct FileHistory {
  int64_t rows = 0;
  Revision first_main;
  Revision last_main;
  // `dropped` is the number of revisions in that range that the dead set of this `generation`
  // contained when the file was written, and that were therefore dropped. Any further dead
  // revisions in the range are still in the file.
  int64_t generation = 0;
  int64_t dropped = 0;
};
// Returns a collector that stores a FileHistory in each new SST file, and also row summaries if its
// values are large.
std::shared_ptr<rocksdb::TablePropertiesCollectorFactory> NewHistoryCollectorFactory();
// Returns nullopt if the file has no rows of bucket `key`.
std::optional<FileHistory> ReadFileHistory(const rocksdb::TableProperties& properties);
// Returns the file's row summaries (row_summaries.h), or an empty view. It points into
// `properties`.
std::string_view RowSummariesOf(const rocksdb::TableProperties& properties);

}  // namespace kvorum::mvcc
