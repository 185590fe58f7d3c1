#pragma once
// The hashes that members compare to detect corruption. They cover rows exactly as stored.
//
// KeyHasher computes the HashKV hash: the bucket name, then the key and value of each included row
// with revision <= r. Let C be the compacted revision and keep(r) the revisions that a compaction
// at r would keep. A row is treated as follows:
//
//   above C                   included
//   up to C                   included if it is in keep(r), or if keep(r) is empty
//   a tombstone at C          excluded, because older etcd releases removed it
//
// Follows etcd server/storage/mvcc/hash.go.

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "base/types.h"
#include "mvcc/revision.h"
#include "mvcc/revision_set.h"

namespace kvorum::mvcc {

struct KeyHashOptions {
  Revision revision;   // r in the description above.
  Revision compacted;  // C in the description above.
  // `keep` holds the members of keep(r) that are <= C. `keeps_any` is true if keep(r) is not empty.
  RevisionSet keep;
  bool keeps_any = false;
};

class KeyHasher {
 public:
  explicit KeyHasher(KeyHashOptions options);
  // Adds a row. Rows must arrive in ascending order, without the logically dead ones.
  void Add(const RowKey& key, std::string_view key_bytes, std::string_view value);
  uint32_t hash() const { return crc_; }

 private:
  const KeyHashOptions options_;
  uint32_t crc_;
};

// The hash of a finished compaction.
struct CompactionHash {
  uint32_t hash = 0;
  Revision revision;   // The revision of this compaction.
  Revision compacted;  // The revision of the previous compaction, or -1.
  // False if no key is live at `revision`. The hash may then change when that revision is
  // compacted, as in etcd, so a difference between two members does not prove corruption.
  bool has_keys = true;
};

// The hashes of the last ten compactions, by revision. Not thread-safe.
class CompactionHashes {
 public:
  static constexpr size_t kKept = 10;
  void Add(const CompactionHash& hash);
  std::optional<CompactionHash> Find(Revision revision) const;
  const std::vector<CompactionHash>& all() const { return hashes_; }

 private:
  std::vector<CompactionHash> hashes_;  // In ascending revision order.
};

}  // namespace kvorum::mvcc
