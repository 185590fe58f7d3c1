#include "server/snapshot/checkpoint_source.h"

#include <string>
#include <utility>

#include "base/bytes.h"
#include "server/membership/membership.h"
#include "server/metrics.h"
#include "server/snapshot/database_snapshot.h"

namespace kvorum::server {
namespace {

void NotePositionRow(const mvcc::Iterator& row, mvcc::CommitPosition* position) {
  if (row.bucket() != mvcc::Bucket::kMeta) return;
  if (row.key() == mvcc::kConfStateKey) position->conf_state = std::string(row.value());
  if (row.value().size() != sizeof(uint64_t)) return;
  if (row.key() == mvcc::kConsistentIndexKey) position->index = Index(ReadBigEndian64(row.value()));
  if (row.key() == mvcc::kTermKey) position->term = Term(ReadBigEndian64(row.value()));
}

class BackendCheckpointSource final : public peer::CheckpointSource {
 public:
  BackendCheckpointSource(const StoreSlot& slot, raft::Message message,
                          std::function<Term()> current_term)
      : slot_(slot), message_(std::move(message)), current_term_(std::move(current_term)) {}

  StatusOr<peer::CheckpointOffer> Open() override {
    RETURN_IF_ERROR(CheckTerm());
    // A member can be elected while it still builds its own backend from a snapshot.
    store_ = slot_.GetReadable();
    if (store_ == nullptr) return absl::UnavailableError("the backend is being rebuilt");
    ASSIGN_OR_RETURN(checkpoint_, store_->backend().NewCheckpoint());
    meter_ = std::make_unique<SnapshotMeter>();
    mvcc::CommitPosition position;
    Membership members(raft::kNone);
    RETURN_IF_ERROR(checkpoint_->VisitMembership([&](const mvcc::Iterator& row) {
      NotePositionRow(row, &position);
      return members.LoadRow(row);
    }));
    peer::CheckpointOffer offer{.message = message_, .origin = checkpoint_->origin(), .files = {}};
    ASSIGN_OR_RETURN(offer.message.snapshot, DescribeSnapshot(position, members));
    for (const auto& [name, bytes] : checkpoint_->files()) {
      offer.files.push_back({.name = name, .bytes = bytes});
    }
    return offer;
  }

  StatusOr<std::string> Read(size_t file, uint64_t offset, size_t max_bytes) override {
    RETURN_IF_ERROR(CheckTerm());
    return checkpoint_->Read(file, offset, max_bytes);
  }

 private:
  Status CheckTerm() const {
    if (current_term_() <= message_.term) return absl::OkStatus();
    return absl::AbortedError("the leader's term has ended");
  }

  const StoreSlot& slot_;
  const raft::Message message_;
  const std::function<Term()> current_term_;
  std::shared_ptr<mvcc::Store> store_;
  std::unique_ptr<mvcc::Checkpoint> checkpoint_;  // Reads `store_`.
  std::unique_ptr<SnapshotMeter> meter_;
};

}  // namespace

std::unique_ptr<peer::CheckpointSource> NewCheckpointSource(const StoreSlot& store,
                                                            raft::Message message,
                                                            std::function<Term()> current_term) {
  return std::make_unique<BackendCheckpointSource>(store, std::move(message),
                                                   std::move(current_term));
}

}  // namespace kvorum::server
