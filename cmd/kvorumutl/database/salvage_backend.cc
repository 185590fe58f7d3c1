#include "cmd/kvorumutl/database/salvage_backend.h"

#include <algorithm>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "base/bytes.h"
#include "mvcc/revision.h"
#include "mvcc/revision_set.h"
#include "mvcc/store/store.h"
#include "server/lease/lease.h"

namespace kvorum::utl {
namespace {

class BackendSalvage final : private mvcc::LeaseAttacher {
 public:
  explicit BackendSalvage(std::unique_ptr<mvcc::Backend> to) : to_(std::move(to)) {}

  StatusOr<SalvagedBackend> Run(Env& source, std::span<const mvcc::LiveSstFile> files) && {
    // A new store has an auth revision, which a store that came from etcd may lack.
    if (!files.empty()) to_->batch().Delete(Bucket::kAuth, mvcc::kAuthRevisionKey);
    for (const mvcc::LiveSstFile& file : files) {
      ASSIGN_OR_RETURN(
          const std::vector<mvcc::LostRange> lost,
          mvcc::SalvageSstFile(source, file,
                               {.on_deletions = std::bind_front(&BackendSalvage::Delete, this),
                                .on_record = std::bind_front(&BackendSalvage::Put, this)}));
      RETURN_IF_ERROR(Commit());
      for (const mvcc::LostRange& range : lost) NoteLoss(range);
      if (!lost.empty()) result_.damage.push_back(lost.front().cause);
      if (result_.damage.empty()) ++result_.intact_files;
    }
    RETURN_IF_ERROR(to_->Flush());
    ASSIGN_OR_RETURN(const int64_t rows, CountRevisions());
    result_.count_matches = rows == counters_.key_rows;
    result_.revision = std::max(counters_.current_revision, last_revision_);
    if (!result_.damage.empty()) {
      counters_.key_rows = rows;
      for (const mvcc::LostRange& range : lost_keys_) RETURN_IF_ERROR(FindLostRevisions(range));
      RETURN_IF_ERROR(Repair());
    } else {
      RETURN_IF_ERROR(to_->Commit({}, counters_));
      RETURN_IF_ERROR(to_->Flush());
    }
    return std::move(result_);
  }

 private:
  using Bucket = mvcc::Bucket;
  static constexpr size_t kBatchBytes = 1 << 20;

  static std::string Start(Bucket bucket) { return mvcc::BackendKey(bucket, ""); }

  // Changing counters would make all flushed files overlap, so they are written last.
  Status Commit() {
    batch_bytes_ = 0;
    return to_->Commit({}, {});
  }

  Status Put(Bucket bucket, std::string_view key, std::string_view value) {
    const uint64_t number = value.size() == sizeof(uint64_t) ? ReadBigEndian64(value) : 0;
    if (bucket == Bucket::kMeta && key == mvcc::kConsistentIndexKey) {
      result_.index = Index(number);
      result_.lost_position = absl::OkStatus();  // Every commit rewrites the position.
    } else if (bucket == Bucket::kLocal && !key.starts_with("dead")) {
      if (key == mvcc::kCountersKey) counters_ = mvcc::Counters::Parse(value).value_or(counters_);
      if (key == mvcc::kClusterIdKey) result_.owner.cluster = ClusterId(number);
      if (key == mvcc::kMemberIdKey) result_.owner.member = MemberId(number);
      return absl::OkStatus();
    }
    to_->batch().Put(bucket, key, value);
    batch_bytes_ += mvcc::LogicalRowBytes(key.size(), value.size());
    return batch_bytes_ < kBatchBytes ? absl::OkStatus() : Commit();
  }

  // Bucket `key` is left out: a revision is written only once, so no deletion hides one.
  Status Delete(const mvcc::SstVisitor::IsDeleted& is_deleted) {
    for (const Bucket bucket : mvcc::kEtcdBuckets) {
      if (bucket != Bucket::kKey) RETURN_IF_ERROR(DeleteIn(bucket, is_deleted));
    }
    return DeleteIn(Bucket::kLocal, is_deleted);
  }

  Status DeleteIn(Bucket bucket, const mvcc::SstVisitor::IsDeleted& is_deleted) {
    const std::unique_ptr<mvcc::Iterator> row = to_->NewIterator(bucket);
    for (; row->Valid(); row->Next()) {
      if (is_deleted(bucket, row->key())) to_->batch().Delete(bucket, row->key());
    }
    return row->status();
  }

  void NoteLoss(const mvcc::LostRange& range) {
    const auto overlaps = [&range](const std::string& first, const std::string& last) {
      return range.first <= last && range.end > first;
    };
    if (overlaps(Start(Bucket::kAuth), Start(Bucket::kCluster))) result_.lost_auth = range.cause;
    if (overlaps(Start(Bucket::kKey), Start(Bucket::kLease))) lost_keys_.push_back(range);
    if (overlaps(Start(Bucket::kLease), Start(Bucket::kMembers))) result_.lost_leases = true;
    if (range.end > mvcc::BackendKey(Bucket::kMeta, mvcc::kFinishedCompactKey)) {
      result_.lost_compactions = true;
    }
    if (overlaps(mvcc::BackendKey(Bucket::kMeta, mvcc::kConsistentIndexKey),
                 mvcc::BackendKey(Bucket::kLocal, mvcc::kCountersKey))) {
      result_.lost_position = range.cause;
    }
    // The earlier files of a received checkpoint have the leader's ID.
    const std::string member_id = mvcc::BackendKey(Bucket::kLocal, mvcc::kMemberIdKey);
    if (overlaps(member_id, member_id)) result_.owner.member = MemberId(0);
  }

  // Loads the dead set, and returns the number of revisions outside it.
  StatusOr<int64_t> CountRevisions() {
    const auto chunk = to_->NewIterator(Bucket::kLocal, mvcc::kDeadKeyPrefix);
    for (; chunk->Valid() && chunk->key().starts_with(mvcc::kDeadKeyPrefix); chunk->Next()) {
      const std::string_view number = chunk->key().substr(mvcc::kDeadKeyPrefix.size());
      if (number.size() != sizeof(uint64_t) ||
          !dead_.InsertChunk(static_cast<int64_t>(ReadBigEndian64(number)), chunk->value())) {
        return absl::DataLossError("the stored set of compacted revisions is invalid");
      }
    }
    RETURN_IF_ERROR(chunk->status());
    int64_t rows = 0;
    RETURN_IF_ERROR(to_->VisitHistory([&](const mvcc::RowSummary& row, std::string_view) {
      if (!dead_.Contains(row.row.revision)) ++rows;
      last_revision_ = row.row.revision.main;
      return absl::OkStatus();
    }));
    return rows;
  }

  // Adds the revisions of `range` that no other file has. They include that of the record before
  // the range, whose transaction may have had further changes.
  Status FindLostRevisions(const mvcc::LostRange& range) {
    const auto main_of = [](std::string_view key) {
      return static_cast<int64_t>(ReadBigEndian64(key));
    };
    const std::string first = range.first > Start(Bucket::kKey) ? range.first.substr(1) : "";
    const std::string end = range.end < Start(Bucket::kLease) ? range.end.substr(1) : "";
    int64_t next = first.empty() ? mvcc::kFirstRevision.value() + 1 : main_of(first);
    // The dead set does not show whether a transaction has further changes, which may be live.
    const bool lost_only_dead = result_.count_matches && result_.lost_position.ok();
    const auto row = to_->NewIterator(Bucket::kKey, first, end, mvcc::Reading::kScan);
    for (; row->Valid(); row->Next()) {
      // Another file has records here, and a compaction may explain the gaps between them.
      const Revision last(main_of(row->key()) - 1);
      if (next <= last.value() &&
          (!lost_only_dead ||
           dead_.CountFirstsBetween(Revision(next), last) <= last.value() - next)) {
        AddLost(next, last.value());
      }
      next = main_of(row->key()) + 1;
    }
    if (!end.empty()) {
      const std::optional<mvcc::RowKey> after = mvcc::ParseRowKey(end);
      AddLost(next, main_of(end) - (after && after->revision.sub == 0 ? 1 : 0));
    } else {
      AddLost(next,
              result_.lost_position.ok() ? result_.revision.value() : SalvagedBackend::kUnknownEnd);
    }
    return row->status();
  }

  void AddLost(int64_t first, int64_t last) {
    if (first > last) return;
    int64_t& known = result_.lost_revisions[first];
    known = std::max(known, last);
  }

  // Adds the records without which a restored server would misbehave.
  Status Repair() {
    // A snapshot's revision is that of its last record. A revision bump adds the same empty one.
    if (last_revision_ < result_.revision) {
      to_->batch().Put(Bucket::kKey, mvcc::EncodeRowKey({result_.revision}), "");
      ++counters_.key_rows;
    }
    // etcd requires these records, and a restore or the first start replaces them.
    for (const auto& [key, value] :
         {std::pair(mvcc::kConsistentIndexKey, BigEndian64(1)),
          std::pair(mvcc::kTermKey, BigEndian64(1)),
          std::pair(mvcc::kConfStateKey, std::string(R"({"voters":[1],"auto_leave":false})"))}) {
      ASSIGN_OR_RETURN(const auto stored, to_->Get(Bucket::kMeta, key));
      if (!stored) to_->batch().Put(Bucket::kMeta, key, value);
    }
    RETURN_IF_ERROR(to_->Commit({}, counters_));
    RETURN_IF_ERROR(to_->Flush());
    ASSIGN_OR_RETURN(const auto store, mvcc::Store::Open(std::move(to_), {.leases = this}));
    for (const LeaseId id : attached_) {
      const std::string key = server::EncodeLeaseKey(id);
      ASSIGN_OR_RETURN(const auto stored, store->backend().Get(Bucket::kLease, key));
      if (stored) continue;
      store->backend().batch().Put(
          Bucket::kLease, key,
          server::EncodeLease({.id = id, .ttl_seconds = kRecreatedLeaseTtlSeconds}));
      result_.recreated_leases.insert(id);
    }
    RETURN_IF_ERROR(store->Commit({}));
    return store->backend().Flush();
  }

  void Attach(LeaseId lease, std::string_view) override { attached_.insert(lease); }
  void Detach(LeaseId, std::string_view) override {}

  std::unique_ptr<mvcc::Backend> to_;
  SalvagedBackend result_;
  mvcc::Counters counters_{.current_revision = mvcc::kFirstRevision};  // The newest readable ones.
  Revision last_revision_ = mvcc::kFirstRevision;                      // That of the last record.
  size_t batch_bytes_ = 0;
  mvcc::RevisionSet dead_;
  std::vector<mvcc::LostRange> lost_keys_;
  std::set<LeaseId> attached_;  // The leases of the live keys.
};

}  // namespace

StatusOr<SalvagedBackend> SalvageBackend(Env& source, std::span<const mvcc::LiveSstFile> files,
                                         const mvcc::StoreDirOptions& to) {
  ASSIGN_OR_RETURN(std::unique_ptr<mvcc::Backend> backend, mvcc::CreateStoreDir(to, 0));
  return BackendSalvage(std::move(backend)).Run(source, files);
}

}  // namespace kvorum::utl
