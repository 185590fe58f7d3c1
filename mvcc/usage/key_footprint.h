#pragma once
// KeyFootprint is the share of the store's logical size that belongs to a key or to a set of keys.

#include <cstdint>

namespace kvorum::mvcc {

struct KeyFootprint {
  int64_t keys = 0;           // Live keys.
  int64_t live_bytes = 0;     // The latest rows of the live keys.
  int64_t history_bytes = 0;  // All other rows, including tombstones.
  int64_t revisions = 0;      // The number of rows of both kinds.

  int64_t bytes() const { return live_bytes + history_bytes; }

  // Adds the next row of a single key, which supersedes its previous row.
  void AddRow(int64_t row_bytes, bool tombstone) {
    history_bytes += live_bytes + (tombstone ? row_bytes : 0);
    live_bytes = tombstone ? 0 : row_bytes;
    keys = tombstone ? 0 : 1;
    ++revisions;
  }

  KeyFootprint& operator+=(const KeyFootprint& other) {
    keys += other.keys;
    live_bytes += other.live_bytes;
    history_bytes += other.history_bytes;
    revisions += other.revisions;
    return *this;
  }
  bool operator==(const KeyFootprint&) const = default;
};

}  // namespace kvorum::mvcc
