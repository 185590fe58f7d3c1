#include "mvcc/store/key_digest.h"

#include <algorithm>

#include "base/crc32c.h"
#include "base/mix.h"

namespace kvorum::mvcc {
namespace {

Revision FirstOfBlock(Revision revision) {
  return revision - (revision.value() - 1) % KeyDigester::kBlockRevisions;
}

uint64_t HistoryTerm(const RowRevision& revision, uint32_t row_hash) {
  return Mix(revision.main.value(), static_cast<uint64_t>(revision.sub) << 32 | row_hash);
}

}  // namespace

uint32_t RowHash(std::string_view bytes) { return std::max(Crc32c(0, bytes), kUnreadRow + 1); }

void KeyDigester::Count(const KeyIndex& key, int64_t sign) {
  const std::optional<KeyMeta> meta = key.Latest();
  // The empty key is the marker of `snapshot restore --bump-revision`, which no client can read.
  if (!meta || key.key().empty()) return;
  const auto factor = static_cast<uint64_t>(sign);
  const uint64_t size = key.entries().back().row_bytes;
  keys_ += factor * Mix(size << 32 | Crc32c(0, key.key()), meta->modified.main.value(),
                        meta->created.value(), meta->version, meta->lease.value());
  if (key.row_hash() == kUnreadRow) {
    unread_live_ += sign;
  } else {
    values_ += factor * Mix(key.row_hash());
  }
}

void KeyDigester::AddHistory(const RowRevision& revision, uint32_t row_hash) {
  const Revision first = FirstOfBlock(revision.main);
  if (first <= compacted_) return;
  if (blocks_.empty() || blocks_.back().first != first) blocks_.push_back({.first = first});
  if (row_hash == kUnreadRow) {
    ++blocks_.back().unread;
    ++unread_history_;
    return;
  }
  const uint64_t term = HistoryTerm(revision, row_hash);
  blocks_.back().sum += term;
  history_ += term;
}

void KeyDigester::OnRead(const RowRevision& revision, uint32_t row_hash, KeyIndex* key) {
  if (key != nullptr && key->live() && key->modified() == revision) {
    RemoveLive(*key);
    key->set_row_hash(row_hash);
    AddLive(*key);
  }
  const Revision first = FirstOfBlock(revision.main);
  const auto block = std::ranges::lower_bound(blocks_, first, {}, &Block::first);
  if (block == blocks_.end() || block->first != first) return;
  const uint64_t term = HistoryTerm(revision, row_hash);
  block->sum += term;
  history_ += term;
  --block->unread;
  --unread_history_;
}

void KeyDigester::Compact(Revision revision) {
  compacted_ = std::max(compacted_, revision);
  for (; !blocks_.empty() && blocks_.front().first <= compacted_; blocks_.pop_front()) {
    history_ -= blocks_.front().sum;
    unread_history_ -= blocks_.front().unread;
  }
}

KeyDigest KeyDigester::Digest(Revision current) const {
  KeyDigest digest{.revision = current, .compacted = compacted_, .keys = keys_};
  if (unread_live_ == 0) digest.values = values_;
  if (unread_history_ == 0) digest.history = history_;
  return digest;
}

}  // namespace kvorum::mvcc
