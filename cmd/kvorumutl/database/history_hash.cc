#include "cmd/kvorumutl/database/history_hash.h"

#include <absl/container/flat_hash_map.h>

#include <algorithm>
#include <string>

#include "base/strings.h"
#include "cmd/kvorumutl/database/key_history.h"
#include "mvcc/boltfile/reader.h"
#include "mvcc/key_value_view.h"
#include "mvcc/mvcc.h"
#include "mvcc/revision.h"
#include "mvcc/store/hash.h"

namespace kvorum::utl {
namespace {

namespace bolt = mvcc::boltfile;

// The last change of a key.
struct LastChange {
  mvcc::RowRevision revision;
  bool tombstone = false;
};

class Hasher {
 public:
  explicit Hasher(const bolt::Reader& reader) : reader_(reader) {}

  StatusOr<HistoryHash> Run(Revision revision);

 private:
  // Records the last change of every key up to `at`, and finds the current revision.
  Status Note(Revision at);
  // Determines which key revisions at or below the compacted revision are hashed.
  mvcc::KeyHashOptions Plan(Revision at) const;
  bool IsDead(const mvcc::RowKey& row, std::string_view key) const;

  const bolt::Reader& reader_;
  Revision compacted_ = mvcc::kNeverCompacted;
  Revision current_ = mvcc::kFirstRevision;
  // The last change of each key up to the hashed revision, and up to the compacted revision.
  absl::flat_hash_map<std::string, LastChange> last_;
  absl::flat_hash_map<std::string, LastChange> last_compacted_;
};

Status Hasher::Note(Revision at) {
  return ForEachKeyRow(reader_, [&](const mvcc::RowKey& row, std::string_view, std::string_view,
                                    const mvcc::KeyValueView& kv) {
    const LastChange change{.revision = row.revision, .tombstone = row.tombstone};
    current_ = std::max(current_, row.revision.main);
    if (row.revision.main <= compacted_) {
      last_compacted_.try_emplace(ToAbsl(kv.key)).first->second = change;
    }
    if (at == Revision(0) || row.revision.main <= at) {
      last_.try_emplace(ToAbsl(kv.key)).first->second = change;
    }
  });
}

mvcc::KeyHashOptions Hasher::Plan(Revision at) const {
  mvcc::KeyHashOptions options{.revision = at, .compacted = compacted_};
  for (const auto& [key, change] : last_) {
    if (change.tombstone) continue;
    options.keeps_any = true;
    if (change.revision.main <= compacted_) options.keep.Insert(change.revision);
  }
  return options;
}

// Returns true for a change that the compaction removes. It keeps only each key's last change up to
// the compacted revision, and removes that too if it is a tombstone before that revision.
bool Hasher::IsDead(const mvcc::RowKey& row, std::string_view key) const {
  if (row.revision.main > compacted_) return false;
  if (row.tombstone && row.revision.main < compacted_) return true;
  return last_compacted_.find(ToAbsl(key))->second.revision != row.revision;
}

StatusOr<HistoryHash> Hasher::Run(Revision revision) {
  ASSIGN_OR_RETURN(compacted_, ReadCompactedRevision(reader_));
  current_ = std::max(current_, compacted_);
  RETURN_IF_ERROR(Note(revision));
  if (revision > Revision(0) && revision < compacted_) {
    return absl::OutOfRangeError("mvcc: required revision has been compacted");
  }
  if (revision > current_) {
    return absl::OutOfRangeError("mvcc: required revision is a future revision");
  }
  const Revision at = revision == Revision(0) ? current_ : revision;
  mvcc::KeyHasher hasher(Plan(at));
  RETURN_IF_ERROR(ForEachKeyRow(reader_, [&](const mvcc::RowKey& row, std::string_view row_key,
                                             std::string_view value, const mvcc::KeyValueView& kv) {
    if (row.revision.main <= at && !IsDead(row, kv.key)) hasher.Add(row, row_key, value);
  }));
  return HistoryHash{.hash = hasher.hash(), .hashed = at, .compacted = compacted_};
}

}  // namespace

StatusOr<HistoryHash> HashHistory(File& file, Revision revision) {
  ASSIGN_OR_RETURN(const bolt::Reader reader, bolt::Reader::Open(file));
  return Hasher(reader).Run(revision);
}

}  // namespace kvorum::utl
