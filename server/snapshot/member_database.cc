#include "server/snapshot/member_database.h"

#include <optional>
#include <utility>

#include "mvcc/boltfile/export.h"
#include "server/metrics.h"

namespace kvorum::server {

class MemberDatabase final : public DatabaseExport {
 public:
  MemberDatabase(MemberDatabases* all, std::shared_ptr<mvcc::Store> store,
                 std::string storage_version)
      : all_(*all), storage_version_(std::move(storage_version)), store_(std::move(store)) {
    if (store_ != nullptr) database_.emplace(store_->NewTwoPassIterator());
    absl::MutexLock lock(&all_.mutex_);
    all_.open_.insert(this);
  }
  ~MemberDatabase() override {
    absl::MutexLock lock(&all_.mutex_);
    all_.open_.erase(this);
  }

  Error Plan(bool* done) override {
    absl::MutexLock lock(&mutex_);
    if (!database_) return Error::kRebuilding;
    const StatusOr<bool> planned = database_->Plan();
    if (!planned.ok()) return all_.on_fault_(planned.status());
    *done = *planned;
    if (*done) {
      bytes_ = database_->bytes();
      index_ = database_->position().index;
      revision_ = database_->revision();
    }
    return Error::kOk;
  }
  uint64_t bytes() const override { return bytes_; }
  Index index() const override { return index_; }
  Revision revision() const override { return revision_; }
  const std::string& storage_version() const override { return storage_version_; }
  Error Read(size_t size, std::string* bytes) override {
    absl::MutexLock lock(&mutex_);
    if (!database_) return Error::kRebuilding;
    StatusOr<std::string> read = database_->Read(size);
    if (!read.ok()) return all_.on_fault_(read.status());
    *bytes = *std::move(read);
    return Error::kOk;
  }

  void End() {
    absl::MutexLock lock(&mutex_);
    database_.reset();
    store_.reset();
  }

 private:
  MemberDatabases& all_;
  const std::string storage_version_;
  const SnapshotMeter meter_;

  // Accessed only by the reading thread.
  uint64_t bytes_ = 0;
  Index index_;
  Revision revision_;

  absl::Mutex mutex_;
  std::shared_ptr<mvcc::Store> store_ ABSL_GUARDED_BY(mutex_);
  // Reads `store_`.
  std::optional<mvcc::boltfile::DatabaseExport> database_ ABSL_GUARDED_BY(mutex_);
};

std::unique_ptr<DatabaseExport> MemberDatabases::New(std::shared_ptr<mvcc::Store> store,
                                                     std::string storage_version) {
  return std::make_unique<MemberDatabase>(this, std::move(store), std::move(storage_version));
}

void MemberDatabases::EndAll() {
  absl::MutexLock lock(&mutex_);
  for (MemberDatabase* const database : open_) database->End();
}

}  // namespace kvorum::server
