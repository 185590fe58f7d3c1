#pragma once
// RowSamples estimates which fraction of an SST file's bytes is dead, whatever the sizes of its
// rows. It divides the bytes into kCount equal parts, and remembers the row at one offset in each.
// A file never changes, so it is sampled once, and the samples serve every later dead set.

#include <rocksdb/db.h>

#include <cstdint>
#include <vector>

#include "base/status.h"
#include "mvcc/revision_set.h"

namespace kvorum::mvcc {

class RowSamples {
 public:
  // This takes 4 KiB per file, and the standard error is at most about 3 % of the file.
  static constexpr uint64_t kCount = 256;

  // Samples the file's row summaries. Without them, it reads the rows and adds their size to
  // `*bytes_read`. REQUIRES: the file has rows of bucket `key`.
  static StatusOr<RowSamples> Of(rocksdb::DB& db, const rocksdb::TableProperties& file,
                                 uint64_t* bytes_read);

  // The result is below 1, because samples cannot prove that no row is live.
  double DeadShare(const RevisionSet& dead) const;

 private:
  explicit RowSamples(uint64_t total_bytes) : part_bytes_(total_bytes / kCount + 1) {}
  void Add(const RowRevision& revision, uint64_t value_bytes);

  uint64_t part_bytes_;
  uint64_t bytes_ = 0;        // The size of the rows so far.
  uint64_t next_offset_ = 0;  // The offset of the next sample.
  std::vector<RowRevision> revisions_;
};

}  // namespace kvorum::mvcc
