#pragma once
// FilePurger has RocksDB compact the SST files in which dead rows (purge_filter.h) take much space.
//
// A rewrite needs free space for the surviving rows until the old file is deleted. That size is
// estimated from samples (row_samples.h). If the estimate was too low, the next attempt requires
// space for the whole file. On a nearly full disk, files with only dead rows are therefore purged
// first.
//
// When no file has enough dead rows, it merges the small files that purges leave (small_files.h).

#include <rocksdb/db.h>

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/files/env.h"
#include "base/status.h"
#include "mvcc/backend/backend.h"
#include "mvcc/backend/history/purge_filter.h"
#include "mvcc/backend/history/row_samples.h"

namespace kvorum::mvcc {

// Not thread-safe. The constructor's references must outlive this object.
class FilePurger {
 public:
  FilePurger(rocksdb::DB& db, const PurgeFilterFactory& filter, Env& env, std::string directory)
      : db_(db), filter_(filter), env_(env), directory_(std::move(directory)) {}

  // See Backend::PurgeOneFile.
  StatusOr<PurgeResult> PurgeOne(double dead_share);

 private:
  struct FileRows {
    std::shared_ptr<const rocksdb::TableProperties> properties;
    std::optional<FileHistory> history;  // Unset if the file has no rows of bucket `key`.
    std::optional<RowSamples> samples;   // Set once some of those rows, but not all, are dead.
  };
  struct Candidate {
    std::vector<std::string> files;
    int output_level = 0;
    uint64_t bytes = 0;       // Total size of the input files.
    uint64_t live_bytes = 0;  // Estimated size of the surviving rows.
    bool has_dead_rows = false;
    double dead_share = 0;  // Estimated fraction of the bytes of bucket `key`.
    bool busy = false;      // True if one of the files is being compacted.
  };
  // Updates `rows_` to cover `files`. Returns false if one of them has already been deleted.
  StatusOr<bool> ReadRows(const std::vector<rocksdb::LiveFileMetaData>& files);
  // Samples the files that need it. Returns false if some are left for the next call.
  StatusOr<bool> Sample(const std::vector<rocksdb::LiveFileMetaData>& files,
                        const RevisionSet& dead);
  Candidate Evaluate(const rocksdb::LiveFileMetaData& file, const RevisionSet& dead) const;
  // Returns all candidates. The level-0 files form a single candidate.
  std::vector<Candidate> WeighAll(const std::vector<rocksdb::LiveFileMetaData>& files,
                                  const RevisionSet& dead) const;
  uint64_t SpaceNeededFor(const Candidate& candidate) const;
  StatusOr<PurgeResult> Rewrite(const Candidate& candidate);
  StatusOr<PurgeResult> PurgeDeadRows(const std::vector<rocksdb::LiveFileMetaData>& files,
                                      double dead_share);
  // Returns kNothing if no merge fits the free disk space, because a merge can wait.
  StatusOr<PurgeResult> MergeSmallFiles(const std::vector<rocksdb::LiveFileMetaData>& files);

  rocksdb::DB& db_;
  const PurgeFilterFactory& filter_;
  Env& env_;
  const std::string directory_;
  std::map<std::string, FileRows> rows_;  // The live SST files, by name.
  std::string lacked_space_;  // The first file of the last rewrite that ran out of space.
};

}  // namespace kvorum::mvcc
