#include "mvcc/backend/row_summaries.h"

#include <algorithm>
#include <utility>

#include "base/bytes.h"
#include "mvcc/key_value_view.h"
#include "mvcc/varint.h"

namespace kvorum::mvcc {

namespace {

constexpr size_t kEndsBytes = 32;

void AppendRevision(std::string* out, const RowRevision& revision) {
  AppendBigEndian64(out, static_cast<uint64_t>(revision.main.value()));
  AppendBigEndian64(out, static_cast<uint64_t>(revision.sub));
}

RowRevision ReadRevision(std::string_view bytes) {
  return {.main = Revision(static_cast<int64_t>(ReadBigEndian64(bytes))),
          .sub = static_cast<int64_t>(ReadBigEndian64(bytes.substr(8)))};
}

size_t SharedPrefix(std::string_view a, std::string_view b) {
  const size_t most = std::min(a.size(), b.size());
  return std::mismatch(a.begin(), a.begin() + static_cast<std::ptrdiff_t>(most), b.begin()).first -
         a.begin();
}

}  // namespace

std::optional<RowHead> ParseRowHead(std::string_view row_key, std::string_view value) {
  const std::optional<RowKey> row = ParseRowKey(row_key);
  const std::optional<KeyValueView> kv = KeyValueView::Parse(value);
  if (!row || !kv) return std::nullopt;
  RowHead head{.row = *row, .key = kv->key};
  if (row->tombstone) return head;
  head.created = kv->create_revision;
  head.version = kv->version;
  head.lease = kv->lease;
  head.row_bytes = static_cast<uint32_t>(value.size());
  return head;
}

void RowHeadsBuilder::Add(const RowHead& head) {
  if (spoilt_) return;
  const RowRevision& revision = head.row.revision;
  if (rows_.empty()) first_ = last_ = revision;
  const auto add = [this](int64_t n) { AppendVarint(&rows_, static_cast<uint64_t>(n)); };
  add(revision.main - last_.main);
  add(2 * revision.sub + (head.row.tombstone ? 1 : 0));
  const size_t shared = SharedPrefix(key_, head.key);
  add(static_cast<int64_t>(shared));
  add(static_cast<int64_t>(head.key.size() - shared));
  rows_.append(head.key.substr(shared));
  if (!head.row.tombstone) {
    add(revision.main - head.created);
    add(head.version);
    add(head.lease.value());
    add(head.row_bytes);
  }
  last_ = revision;
  key_ = head.key;
  value_bytes_ += head.row_bytes;
  if (rows_.size() > kAlways + value_bytes_ / kValueShare) Spoil();
}

void RowHeadsBuilder::Spoil() {
  spoilt_ = true;
  rows_ = std::string();
}

std::optional<std::string> RowHeadsBuilder::Finish() {
  if (rows_.empty()) return std::nullopt;
  std::string ends;
  AppendRevision(&ends, first_);
  AppendRevision(&ends, last_);
  rows_.insert(0, ends);  // In place, because the summaries may be megabytes.
  return std::exchange(rows_, {});
}

RowHeadsReader::RowHeadsReader(std::string_view bytes) {
  if (bytes.size() <= kEndsBytes) return;
  first_ = ReadRevision(bytes);
  last_ = ReadRevision(bytes.substr(kEndsBytes / 2));
  main_ = first_.main;
  rest_ = bytes.substr(kEndsBytes);
  valid_ = first_.main.value() > 0 && first_ <= last_;
}

bool RowHeadsReader::Next() {
  if (!valid_ || rest_.empty()) return false;
  const RowRevision before = head_.row.revision;
  valid_ = ReadRow() && head_.row.revision > before && head_.row.revision <= last_;
  return valid_;
}

bool RowHeadsReader::ReadRow() {
  uint64_t main, place;
  if (!ReadVarint(&rest_, &main) || !ReadVarint(&rest_, &place) || !ReadKey()) return false;
  main += static_cast<uint64_t>(main_.value());
  main_ = Revision(static_cast<int64_t>(main));
  head_ = {.row = {.revision = {.main = main_, .sub = static_cast<int64_t>(place / 2)},
                   .tombstone = place % 2 != 0},
           .key = key_};
  return head_.row.tombstone || ReadPut();
}

bool RowHeadsReader::ReadKey() {
  uint64_t shared, rest;
  if (!ReadVarint(&rest_, &shared) || !ReadVarint(&rest_, &rest)) return false;
  if (shared > key_.size() || rest > rest_.size()) return false;
  key_.resize(shared);
  key_.append(rest_.substr(0, rest));
  rest_.remove_prefix(rest);
  return true;
}

bool RowHeadsReader::ReadPut() {
  uint64_t age, version, lease, row_bytes;
  if (!ReadVarint(&rest_, &age) || !ReadVarint(&rest_, &version) || !ReadVarint(&rest_, &lease) ||
      !ReadVarint(&rest_, &row_bytes)) {
    return false;
  }
  head_.created = Revision(static_cast<int64_t>(static_cast<uint64_t>(main_.value()) - age));
  head_.version = static_cast<int64_t>(version);
  head_.lease = LeaseId(static_cast<int64_t>(lease));
  head_.row_bytes = static_cast<uint32_t>(row_bytes);
  return true;
}

}  // namespace kvorum::mvcc
