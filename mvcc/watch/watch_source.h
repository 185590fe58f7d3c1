#pragma once
// WatchSource is the watch stage's read interface to a store. It allows testing the stage against a
// model, and replacing the store at run time (see WatchableStore::Attach).

#include <memory>
#include <optional>
#include <span>
#include <string_view>

#include "base/status.h"
#include "base/types.h"
#include "mvcc/mvcc.h"
#include "mvcc/store/store.h"

namespace kvorum::mvcc {

// All methods are called on the stage's thread; the two revision accessors are also called on the
// apply thread. An error is a storage failure.
class WatchSource {
 public:
  virtual ~WatchSource() = default;
  virtual Revision current_revision() const = 0;
  virtual Revision compacted_revision() const = 0;
  // See Store::ReadEvents.
  virtual StatusOr<ReadEventsResult> ReadEvents(Revision first, Revision last, int64_t max_bytes,
                                                std::optional<Revision> as_of,
                                                const KeyFilter& wanted) const = 0;
  // See Store::ReadEventsIn.
  virtual StatusOr<ReadEventsResult> ReadEventsIn(std::span<const KeyRange> ranges, Revision first,
                                                  Revision last, int64_t max_bytes) const = 0;
  // See Store::ReadRevisionIn.
  virtual StatusOr<ReadEventsResult> ReadRevisionIn(std::span<const KeyRange> ranges,
                                                    Revision revision,
                                                    const KeyFilter& wanted) const = 0;
  // Returns the row at exactly `revision`, or nullopt if it no longer exists.
  virtual StatusOr<std::optional<Row>> ReadRow(const RowRevision& revision) const = 0;
  // Returns the key's row at `revision`, or nullopt if the key did not exist or the revision is
  // compacted.
  virtual StatusOr<std::optional<Row>> ReadKeyAt(std::string_view key, Revision revision) const = 0;
};

// Returns a WatchSource that reads `store`.
std::shared_ptr<const WatchSource> NewStoreWatchSource(std::shared_ptr<const Store> store);

}  // namespace kvorum::mvcc
