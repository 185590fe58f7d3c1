#pragma once
// Creates a placeholder store that has no rows or files, but reports the revision and size of
// `former`. It serves status requests when a store's files must be deleted before its replacement
// can be built.
//
// The caller must ensure that the placeholder is not read, written or watched.

#include <memory>

#include "base/status.h"
#include "mvcc/store/store.h"

namespace kvorum::mvcc {

StatusOr<std::unique_ptr<Store>> NewPlaceholderStore(const Store& former);

// A batch that discards all writes.
class DiscardingBatch final : public Batch {
 public:
  void Put(Bucket, std::string_view, std::string_view) override {}
  void Delete(Bucket, std::string_view) override {}
  StatusOr<std::optional<std::string>> Get(Bucket, std::string_view) override {
    return std::nullopt;
  }
  bool empty() const override { return true; }
};

}  // namespace kvorum::mvcc
