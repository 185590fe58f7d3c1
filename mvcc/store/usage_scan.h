#pragma once
// UsageScan reports the footprint of every key under a prefix, in key order, from the index alone.
//
// The result is exact for the revision and the compacted revision at which the scan was created,
// whatever is written or compacted meanwhile. Like any read, the scan delays the removals of later
// compactions until it is destroyed. One thread at a time may use it.

#include <absl/functional/function_ref.h>

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "mvcc/store/store.h"
#include "mvcc/usage/key_footprint.h"

namespace kvorum::mvcc {

class UsageScan {
 public:
  using Visitor = absl::FunctionRef<void(std::string_view key, const KeyFootprint&)>;

  // `store` must outlive the scan.
  UsageScan(const Store& store, std::string_view prefix);

  bool done() const { return done_; }
  // Copies a slice of the index under the store's lock, and then visits its keys without the lock.
  // REQUIRES: !done().
  void Step(Visitor visit);

  // The state of the store when the scan was created.
  Revision revision() const { return revision_; }
  Revision compacted_revision() const { return compacted_; }
  int64_t size_in_use_bytes() const { return size_in_use_bytes_; }

 private:
  struct CopiedKey {
    size_t name_bytes;
    KeyFootprint footprint;
  };

  void CopySlice();
  // Adds up to `*rows_left` more rows of `key` to `partial_`. Returns true if no row remains.
  bool AddRows(const KeyIndex& key, size_t* rows_left);

  const Store& store_;
  const ReadEpochs::Guard guard_;
  const std::string prefix_;
  Revision revision_;
  Revision compacted_;
  int64_t size_in_use_bytes_ = 0;

  bool done_ = false;
  std::string resume_;    // The first key of the next slice.
  KeyFootprint partial_;  // The rows of that key that earlier slices have counted.
  std::string names_;     // The concatenated keys of `slice_`.
  std::vector<CopiedKey> slice_;
};

}  // namespace kvorum::mvcc
