#include "mvcc/store/pending_rows.h"

#include <algorithm>

#include "base/check.h"
#include "mvcc/key_value_view.h"

namespace kvorum::mvcc {

std::string EncodeTombstone(std::string_view key) { return KeyValueView{.key = key}.Encode(); }

SharedBytes PendingRow::BytesAt(int64_t sub) const {
  return run == nullptr ? bytes : SharedBytes(EncodeTombstone(run->keys[sub]));
}

void PendingRows::Append(PendingRow row) {
  CHECK(rows_.empty() || rows_.back().revision < row.revision);
  if (row.run != nullptr && !rows_.empty() && rows_.back().run == row.run) {
    ++rows_.back().count;
  } else {
    rows_.push_back(std::move(row));
  }
}

std::span<const PendingRow> PendingRows::From(const RowRevision& first) const {
  const auto it = std::lower_bound(
      rows_.begin(), rows_.end(), first,
      [](const PendingRow& row, const RowRevision& revision) { return row.revision < revision; });
  return {it, rows_.end()};
}

const PendingRow* PendingRows::Find(const RowRevision& revision) const {
  const auto after = std::ranges::upper_bound(rows_, revision, {}, &PendingRow::revision);
  if (after == rows_.begin()) return nullptr;
  const PendingRow& row = *(after - 1);
  const bool covers =
      row.revision.main == revision.main && revision.sub < row.revision.sub + row.count;
  return covers ? &row : nullptr;
}

std::vector<PendingRow> PendingRows::TakeAll() {
  std::vector<PendingRow> taken;
  taken.swap(rows_);
  return taken;
}

}  // namespace kvorum::mvcc
