#pragma once
// Reads the revisions of one key from MVCC, with etcd's API only.
//
// While the key exists, a read just before its mod_revision yields the previous version. No read
// reveals a deletion, so the rest is replayed by a watch, for which the member scans its history.

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"

namespace kvorum::ctl::history {

struct KeyRevision {
  int64_t revision = 0;
  bool deleted = false;
  // These are 0 for a deletion.
  int64_t version = 0;
  int64_t value_bytes = 0;
  int64_t lease = 0;
  // These are set for a prefix. One element stands for consecutive deletions of one revision, and
  // `key` is then the common prefix of their `keys`.
  std::string key = {};
  int64_t keys = 1;

  bool operator==(const KeyRevision&) const = default;
};

std::string CommonPrefix(std::string_view a, std::string_view b);

// The RPCs for one key or prefix. Tests replace them. An error is final.
class KeySource {
 public:
  struct State {
    bool compacted = false;          // If set, the other fields are unknown.
    int64_t current_revision = 0;    // The revision of the cluster.
    std::optional<KeyRevision> key;  // For a prefix, its first key.
  };
  struct Events {
    int64_t compact_revision = 0;    // If positive, the replay must start there or later.
    std::deque<KeyRevision> newest;  // Newest first.
  };

  virtual ~KeySource() = default;
  // Reads the key at `revision`, or at the current revision if that is 0.
  virtual StatusOr<State> Get(int64_t revision) = 0;
  // Returns the `limit` newest changes from `first` to `last`, inclusive. REQUIRES: a single key
  // does not exist at `last`.
  virtual StatusOr<Events> Replay(int64_t first, int64_t last, size_t limit) = 0;
};

struct Revisions {
  // `changes` has all changes of the key from `first` to `last`, inclusive, newest first.
  int64_t first = 0;
  int64_t last = 0;
  std::vector<KeyRevision> changes;
  // These say why nothing before `first` was read, unless the limit was reached.
  bool compacted = false;
  Status error;
};

// Returns up to `limit` changes at or before the revision `last`, where 0 is the current one. Fails
// only if the first read does.
StatusOr<Revisions> ReadRevisions(KeySource& source, int64_t last, size_t limit);

}  // namespace kvorum::ctl::history
