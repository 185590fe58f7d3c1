#include "mvcc/watch/watch_event.h"

#include <string>
#include <utility>

#include "base/check.h"

namespace kvorum::mvcc {

PreparedEvent::PreparedEvent(const Event& event, const WatchSource& source)
    : event_(event), source_(source) {
  std::optional<KeyValueView> view = KeyValueView::Parse(event.row.view());
  CHECK(view.has_value()) << "the record at revision " << event.revision
                          << " is not a valid KeyValue";
  view_ = *view;
}

StatusOr<WatchEvent> PreparedEvent::Make(bool with_previous) {
  if (kv_.empty()) kv_ = type() == EventType::kPut ? event_.row : EncodeDelete();
  if (with_previous && !previous_) {
    ASSIGN_OR_RETURN(previous_, ReadPrevious());
  }
  return WatchEvent{.is_delete = type() == EventType::kDelete,
                    .kv = kv_,
                    .prev_kv = with_previous ? *previous_ : SharedBytes()};
}

// A tombstone's row has no revision, but its event needs mod_revision.
SharedBytes PreparedEvent::EncodeDelete() const {
  std::string kv = KeyValueView{.key = view_.key, .mod_revision = revision()}.Encode();
  kv.shrink_to_fit();  // A response holds one for each key of a deletion.
  return SharedBytes(std::move(kv));
}

StatusOr<SharedBytes> PreparedEvent::ReadPrevious() const {
  if (creates()) return SharedBytes();
  if (!lacks_previous()) return event_.previous_row;
  std::optional<Row> row;
  if (follows_earlier_revision()) {
    ASSIGN_OR_RETURN(row, source_.ReadRow(*event_.previous));
  } else {
    ASSIGN_OR_RETURN(row, source_.ReadKeyAt(view_.key, revision() - 1));
  }
  return row ? row->bytes : SharedBytes();
}

}  // namespace kvorum::mvcc
