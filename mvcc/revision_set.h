#pragma once
// RevisionSet is a compact set of row revisions, for the millions that a compaction can drop.
//
// Revisions with sub 0, which are the vast majority, are stored in bitmaps of 4,096 main revisions
// each. The others are stored in an ordered set. One million consecutive puts use 125 KB.

#include <absl/container/btree_set.h>

#include <array>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>

#include "mvcc/revision.h"

namespace kvorum::mvcc {

// Const methods may be called concurrently. Mutation requires exclusive access.
class RevisionSet {
 public:
  // `generation` counts how often the store's dead set has been reset.
  explicit RevisionSet(int64_t generation) : generation_(generation) {}
  RevisionSet() : RevisionSet(0) {}

  void Insert(const RowRevision& revision);
  bool Contains(const RowRevision& revision) const;
  // A faster Contains for mostly ascending revisions, which avoids a search where possible. The set
  // must outlive the Scan and must not change.
  class Scan {
   public:
    explicit Scan(const RevisionSet* set) : set_(*set), next_(set->others_.begin()) {}
    bool Contains(const RowRevision& revision);

   private:
    const RevisionSet& set_;
    RowRevision last_;                                   // The revision of the previous lookup.
    absl::btree_set<RowRevision>::const_iterator next_;  // The first element >= last_.
  };
  void Merge(const RevisionSet& other);
  // Returns the number of revisions with first <= main <= last.
  int64_t CountBetween(Revision first, Revision last) const;
  // Like CountBetween, but counts only revisions with sub 0.
  int64_t CountFirstsBetween(Revision first, Revision last) const;

  // Serialization by chunk. ChunkNumbers lists the non-empty chunks. EncodeChunk returns a chunk's
  // bitmap, followed by main and sub of its other revisions as varints. InsertChunk decodes that
  // form and returns false if `bytes` is corrupt.
  std::set<int64_t> ChunkNumbers() const;
  std::string EncodeChunk(int64_t number) const;
  bool InsertChunk(int64_t number, std::string_view bytes);

  int64_t generation() const { return generation_; }
  int64_t size() const { return size_; }
  bool empty() const { return size_ == 0; }
  // Returns the approximate memory used.
  int64_t memory_bytes() const {
    constexpr int64_t kChunkBytes = sizeof(Chunk) + 64;
    return static_cast<int64_t>(chunks_.size()) * kChunkBytes +
           static_cast<int64_t>(others_.size() * sizeof(RowRevision));
  }

 private:
  static constexpr int64_t kChunkRevisions = 4096;
  using Chunk = std::array<uint64_t, kChunkRevisions / 64>;

  int64_t generation_;
  std::map<int64_t, Chunk> chunks_;      // Keyed by main / kChunkRevisions.
  absl::btree_set<RowRevision> others_;  // Revisions with sub > 0.
  int64_t size_ = 0;
};

}  // namespace kvorum::mvcc
