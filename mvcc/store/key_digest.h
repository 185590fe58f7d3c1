#pragma once
// KeyDigester maintains a digest of the key space with a constant amount of work per change.
//
// Each part of the digest is a sum of hashes modulo 2^64, so a change subtracts one term and adds
// another. The digest is a function of the logical state: it does not depend on when the store was
// opened, on how it was built or on the progress of a compaction. It is never stored.
//
// Store::Open does not read large values (backend/row_summaries.h). The parts that cover values are
// unknown until each such row has been passed to OnRead, or is no longer covered.
//
// Members of different releases compare these sums. A changed definition needs a new part name in
// server/peer/digest_report.cc.

#include <cstdint>
#include <deque>
#include <optional>
#include <string_view>

#include "base/types.h"
#include "mvcc/index/key_index.h"
#include "mvcc/revision.h"

namespace kvorum::mvcc {

struct KeyDigest {
  Revision revision;
  Revision compacted;  // 0 if the store was never compacted.
  // Covers each live key with its revisions, version, lease and size.
  uint64_t keys = 0;
  // Covers the rows of the live keys.
  std::optional<uint64_t> values;
  // Covers all rows, including tombstones, from the first whole block of revisions after
  // `compacted`. A difference therefore stays visible after the key has been overwritten.
  std::optional<uint64_t> history;

  friend bool operator==(const KeyDigest&, const KeyDigest&) = default;
};

// Stands for the hash of a row that has not been read.
inline constexpr uint32_t kUnreadRow = 0;
// Returns the hash of a put's row, or of a tombstone's key. It is never kUnreadRow.
uint32_t RowHash(std::string_view bytes);

// Not thread-safe. The store's lock guards it.
class KeyDigester {
 public:
  // The history is summed in blocks of this many revisions, which a compaction drops as a whole.
  static constexpr int64_t kBlockRevisions = 16;

  // These add and remove the newest revision of `key`. They ignore a key that is not live.
  void AddLive(const KeyIndex& key) { Count(key, 1); }
  void RemoveLive(const KeyIndex& key) { Count(key, -1); }
  // Adds a row to the history. REQUIRES: rows arrive in ascending order.
  void AddHistory(const RowRevision& revision, uint32_t row_hash);
  // Supplies the hash of a row that was added as kUnreadRow. `key` is the row's key, or null if it
  // has left the index. REQUIRES: each row is supplied once.
  void OnRead(const RowRevision& revision, uint32_t row_hash, KeyIndex* key);
  void Compact(Revision revision);

  // Returns true if no part of the digest is unknown.
  bool complete() const { return unread_live_ == 0 && unread_history_ == 0; }
  KeyDigest Digest(Revision current) const;

 private:
  struct Block {
    Revision first;
    uint64_t sum = 0;
    int64_t unread = 0;
  };

  void Count(const KeyIndex& key, int64_t sign);

  Revision compacted_{0};
  uint64_t keys_ = 0;
  uint64_t values_ = 0;
  uint64_t history_ = 0;
  int64_t unread_live_ = 0;
  int64_t unread_history_ = 0;
  std::deque<Block> blocks_;  // In ascending order. Each begins after `compacted_`.
};

}  // namespace kvorum::mvcc
