#pragma once
// PreparedEvent prepares one store event for any number of watchers. The encoded event and the
// previous value are computed lazily, once, and shared by all of them.

#include <cstdint>
#include <optional>
#include <string_view>

#include "base/bytes.h"
#include "base/status.h"
#include "mvcc/mvcc.h"
#include "mvcc/watch/watch_source.h"
#include "mvcc/watch/watchable_store.h"

namespace kvorum::mvcc {

class PreparedEvent {
 public:
  // Both arguments must outlive this object. REQUIRES: event.row is a canonical KeyValue.
  PreparedEvent(const Event& event, const WatchSource& source);

  std::string_view key() const { return view_.key; }
  Revision revision() const { return event_.revision.main; }
  EventType type() const { return event_.type; }

  // Returns the event as a watcher receives it. An error is a storage failure.
  StatusOr<WatchEvent> Make(bool with_previous);
  // Returns the size of the previous value, if a call of Make has needed it.
  size_t previous_bytes() const { return previous_ ? previous_->size() : 0; }
  // Returns true if Make must read the store for the previous value.
  bool lacks_previous() const {
    return !creates() && (!follows_earlier_revision() || event_.previous_row.empty());
  }

 private:
  bool creates() const { return type() == EventType::kPut && view_.create_revision == revision(); }
  bool follows_earlier_revision() const {
    return event_.previous && event_.previous->main < revision();
  }
  SharedBytes EncodeDelete() const;
  StatusOr<SharedBytes> ReadPrevious() const;

  const Event& event_;
  const WatchSource& source_;
  KeyValueView view_;
  SharedBytes kv_;                       // Set by the first Make.
  std::optional<SharedBytes> previous_;  // Set by the first Make that needs it.
};

}  // namespace kvorum::mvcc
