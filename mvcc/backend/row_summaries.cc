#include "mvcc/backend/row_summaries.h"

#include <algorithm>
#include <utility>

#include "base/bytes.h"
#include "base/varint.h"
#include "mvcc/key_value_view.h"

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
  const size_t limit = std::min(a.size(), b.size());
  return std::mismatch(a.begin(), a.begin() + static_cast<std::ptrdiff_t>(limit), b.begin()).first -
         a.begin();
}

}  // namespace

std::optional<RowSummary> ParseRowSummary(std::string_view row_key, std::string_view value) {
  const std::optional<RowKey> row = ParseRowKey(row_key);
  const std::optional<KeyValueView> kv = KeyValueView::Parse(value);
  if (!row || !kv) return std::nullopt;
  RowSummary summary{.row = *row, .key = kv->key};
  if (row->tombstone) return summary;
  summary.created = kv->create_revision;
  summary.version = kv->version;
  summary.lease = kv->lease;
  summary.row_bytes = static_cast<uint32_t>(value.size());
  return summary;
}

void RowSummariesBuilder::Add(const RowSummary& summary) {
  if (invalid_) return;
  const RowRevision& revision = summary.row.revision;
  if (rows_.empty()) first_ = last_ = revision;
  const auto add = [this](int64_t n) { AppendVarint(&rows_, static_cast<uint64_t>(n)); };
  add(revision.main - last_.main);
  add(2 * revision.sub + (summary.row.tombstone ? 1 : 0));
  const size_t shared = SharedPrefix(key_, summary.key);
  add(static_cast<int64_t>(shared));
  add(static_cast<int64_t>(summary.key.size() - shared));
  rows_.append(summary.key.substr(shared));
  if (!summary.row.tombstone) {
    add(revision.main - summary.created);
    add(summary.version);
    add(summary.lease.value());
    add(summary.row_bytes);
  }
  last_ = revision;
  key_ = summary.key;
  value_bytes_ += summary.row_bytes;
  if (rows_.size() > kAlways + value_bytes_ / kValueShare) Corrupt();
}

void RowSummariesBuilder::Corrupt() {
  invalid_ = true;
  std::string().swap(rows_);  // An assignment would keep the capacity.
}

std::optional<std::string> RowSummariesBuilder::Finish() {
  if (rows_.empty()) return std::nullopt;
  std::string ends;
  AppendRevision(&ends, first_);
  AppendRevision(&ends, last_);
  rows_.insert(0, ends);  // In place, because the summaries may be megabytes.
  return std::exchange(rows_, {});
}

RowSummariesReader::RowSummariesReader(std::string_view bytes) {
  if (bytes.size() <= kEndsBytes) return;
  first_ = ReadRevision(bytes);
  last_ = ReadRevision(bytes.substr(kEndsBytes / 2));
  main_ = first_.main;
  rest_ = bytes.substr(kEndsBytes);
  valid_ = first_.main.value() > 0 && first_ <= last_;
}

bool RowSummariesReader::Next() {
  if (!valid_ || rest_.empty()) return false;
  const RowRevision before = summary_.row.revision;
  valid_ = ReadRow() && summary_.row.revision > before && summary_.row.revision <= last_;
  return valid_;
}

bool RowSummariesReader::ReadRow() {
  uint64_t main, place;
  if (!ReadVarint(&rest_, &main) || !ReadVarint(&rest_, &place) || !ReadKey()) return false;
  main += static_cast<uint64_t>(main_.value());
  main_ = Revision(static_cast<int64_t>(main));
  summary_ = {.row = {.revision = {.main = main_, .sub = static_cast<int64_t>(place / 2)},
                      .tombstone = place % 2 != 0},
              .key = key_};
  return summary_.row.tombstone || ReadPut();
}

bool RowSummariesReader::ReadKey() {
  uint64_t shared, rest;
  if (!ReadVarint(&rest_, &shared) || !ReadVarint(&rest_, &rest)) return false;
  if (shared > key_.size() || rest > rest_.size()) return false;
  key_.resize(shared);
  key_.append(rest_.substr(0, rest));
  rest_.remove_prefix(rest);
  return true;
}

bool RowSummariesReader::ReadPut() {
  uint64_t age, version, lease, row_bytes;
  if (!ReadVarint(&rest_, &age) || !ReadVarint(&rest_, &version) || !ReadVarint(&rest_, &lease) ||
      !ReadVarint(&rest_, &row_bytes)) {
    return false;
  }
  summary_.created = Revision(static_cast<int64_t>(static_cast<uint64_t>(main_.value()) - age));
  summary_.version = static_cast<int64_t>(version);
  summary_.lease = LeaseId(static_cast<int64_t>(lease));
  summary_.row_bytes = static_cast<uint32_t>(row_bytes);
  return true;
}

}  // namespace kvorum::mvcc
