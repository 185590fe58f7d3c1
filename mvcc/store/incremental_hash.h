#pragma once
// IncrementalHash computes a compaction's hash (hash.h) without reading all rows.
//
// The hash is a CRC over the rows in revision order, and the CRC of a concatenation follows from
// the CRCs of its parts. A compaction therefore leaves the CRC of each run of about 16 KiB to the
// next one. Rows never change, and a row that one hash omits is omitted by all later ones, so a run
// is unchanged if it still has the same number of rows. Only new rows and changed runs are read.
//
// A stored CRC cannot reveal later damage on the disk. Each compaction therefore also reads a
// limited amount of unchanged runs, and the next one continues from there.

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>

#include "base/status.h"
#include "base/types.h"
#include "mvcc/store/hash.h"
#include "mvcc/store/row_reader.h"

namespace kvorum::mvcc {

// The state that passes from one compaction to the next. It is not persisted.
struct HashedRuns {
  // The hashed rows of all main revisions after the previous run, up to `last`.
  struct Run {
    Revision last;
    int64_t rows = 0;
    uint32_t crc = 0;
    uint32_t shift = 0;  // Multiplying a CRC by this makes room for the run's bytes.
  };

  std::deque<Run> runs;
  // The amount of unchanged runs that each compaction reads again.
  int64_t reread_bytes = 0;
  // The revisions that remain to be read again. The end is fixed when a pass begins, because new
  // rows could otherwise keep it from ever returning to the oldest ones.
  Revision reread_after;
  Revision reread_until;
};

// Not thread-safe.
class IncrementalHash {
 public:
  // Returns the rows with first <= main <= last. They may include dead ones.
  using ReadRows = std::function<std::unique_ptr<RowReader>(Revision first, Revision last)>;

  // `hashed` is updated, and must outlive this. It loses its runs unless the hash completes.
  // REQUIRES: options.keeps_any, and `hashed` covers no revision above options.compacted.
  IncrementalHash(KeyHashOptions options, ReadRows read_rows, HashedRuns& hashed);

  // Does a few milliseconds of work. Returns true when the results below are final.
  StatusOr<bool> Step();
  uint32_t hash() const { return crc_; }
  // Returns the number of rows that the hash covers, whether they were read or not.
  int64_t rows() const { return rows_hashed_; }

 private:
  using Run = HashedRuns::Run;

  void ReuseRuns();
  bool ShouldReread(const Run& run) const;
  void BeginReading();
  Status ReadSlice();
  void CloseRun();
  void Append(const Run& run);

  const KeyHashOptions options_;
  const ReadRows read_rows_;
  HashedRuns& hashed_;
  std::deque<Run> earlier_runs_;  // The runs of the previous hash from `next_` on.
  std::deque<Run> runs_;          // The runs of this hash.
  Revision next_;                 // The first revision that is neither hashed nor in `reader_`.
  int64_t reread_bytes_left_;

  std::unique_ptr<RowReader> reader_;  // Null while runs are reused.
  bool rereading_ = false;
  Run open_run_;
  int64_t open_run_bytes_ = 0;

  uint32_t crc_;
  int64_t rows_hashed_ = 0;
};

}  // namespace kvorum::mvcc
