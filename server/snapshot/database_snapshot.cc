#include "server/snapshot/database_snapshot.h"

#include <utility>

#include "mvcc/boltfile/export.h"
#include "server/exit_on_corruption.h"
#include "server/membership/membership.h"
#include "server/membership/v2_store_json.h"
#include "server/metrics.h"

namespace kvorum::server {
namespace {

// Keeps the store alive while its records are read.
class ExportSource final : public peer::SnapshotSource {
 public:
  ExportSource(std::shared_ptr<mvcc::Store> store,
               std::unique_ptr<mvcc::boltfile::DatabaseExport> database)
      : store_(std::move(store)), database_(std::move(database)) {}
  StatusOr<uint64_t> Open() override { return database_->bytes(); }
  StatusOr<std::string> Read(size_t max_bytes) override {
    StatusOr<std::string> chunk = database_->Read(max_bytes);
    ExitIfStoreDamaged(chunk.status());
    return chunk;
  }

 private:
  const std::shared_ptr<mvcc::Store> store_;
  const std::unique_ptr<mvcc::boltfile::DatabaseExport> database_;
  const SnapshotMeter meter_;
};

class Taking : public std::enable_shared_from_this<Taking> {
 public:
  using Done = std::function<void(StatusOr<DatabaseSnapshot>)>;
  Taking(std::shared_ptr<mvcc::Store> store, RunRead run, Done done)
      : store_(std::move(store)),
        run_(std::move(run)),
        done_(std::move(done)),
        database_(std::make_unique<mvcc::boltfile::DatabaseExport>(store_->NewTwoPassIterator())) {}

  void Continue() {
    for (;;) {
      const StatusOr<bool> planned =
          database_->Plan([this](const mvcc::Iterator& row) { return members_.LoadRow(row); });
      if (!planned.ok()) return done_(planned.status());
      if (*planned) return done_(Finish());
      if (run_([self = shared_from_this()] { self->Continue(); })) return;
    }
  }

 private:
  StatusOr<DatabaseSnapshot> Finish() {
    ASSIGN_OR_RETURN(raft::SnapshotPtr snapshot, DescribeSnapshot(database_->position(), members_));
    return DatabaseSnapshot{
        .snapshot = std::move(snapshot),
        .source = std::make_unique<ExportSource>(std::move(store_), std::move(database_))};
  }

  std::shared_ptr<mvcc::Store> store_;
  // Loaded from the exported records. The live membership may be newer, and the receiver would then
  // see the same change twice.
  Membership members_{raft::kNone};
  const RunRead run_;
  const Done done_;
  std::unique_ptr<mvcc::boltfile::DatabaseExport> database_;
};

}  // namespace

StatusOr<raft::SnapshotPtr> DescribeSnapshot(const mvcc::CommitPosition& position,
                                             const Membership& members) {
  if (!position.conf_state) {
    return absl::FailedPreconditionError("the backend has no cluster configuration (ConfState)");
  }
  auto snapshot = std::make_shared<raft::Snapshot>();
  ASSIGN_OR_RETURN(snapshot->metadata.conf_state, ParseConfStateJson(*position.conf_state));
  snapshot->metadata.index = position.index;
  snapshot->metadata.term = position.term;
  snapshot->data = SharedBytes(V2StoreJson(members));
  return raft::SnapshotPtr(std::move(snapshot));
}

void TakeDatabaseSnapshot(const std::shared_ptr<mvcc::Store>& store, RunRead run,
                          std::function<void(StatusOr<DatabaseSnapshot>)> done) {
  std::make_shared<Taking>(store, std::move(run), std::move(done))->Continue();
}

}  // namespace kvorum::server
