#pragma once
// FilePurger finds SST files with many dead rows (see purge_filter.h) and has RocksDB compact them.
//
// A rewrite needs free space for the surviving rows until the old file is deleted. That size is
// estimated from the fraction of live rows. If the estimate was too low, the next attempt requires
// space for the whole file. On a nearly full disk, files with only dead rows are therefore purged
// first.
//
// When no file has enough dead rows, it merges the small files that purges leave (small_files.h).

#include <rocksdb/db.h>

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/files/env.h"
#include "base/status.h"
#include "mvcc/backend/backend.h"
#include "mvcc/backend/purge_filter.h"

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
    int64_t all = 0;                     // Rows of all buckets.
    std::optional<FileHistory> history;  // Unset if the file has no rows of bucket `key`.
  };
  struct Candidate {
    std::vector<std::string> files;
    int output_level = 0;
    uint64_t bytes = 0;       // Total size of the input files.
    uint64_t live_bytes = 0;  // Estimated size of the surviving rows.
    int64_t rows = 0;         // Rows of bucket `key`.
    int64_t dead = 0;
    bool busy = false;  // True if one of the files is being compacted.

    double share() const {
      return rows == 0 ? 0.0 : static_cast<double>(dead) / static_cast<double>(rows);
    }
  };
  // Updates `rows_` to cover `files`. Returns false if one of them has already been deleted.
  StatusOr<bool> ReadRows(const std::vector<rocksdb::LiveFileMetaData>& files);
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
