#include "features/backup/store/gated_store.h"

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <utility>

namespace kvorum::backup {
namespace {

class GatedStore final : public ObjectStore {
 public:
  GatedStore(std::unique_ptr<ObjectStore> store, std::function<Status()> prepare)
      : store_(std::move(store)), prepare_(std::move(prepare)) {}

  StatusOr<std::unique_ptr<ObjectWriter>> NewWriter(const std::string& name,
                                                    uint64_t expected_bytes) override {
    RETURN_IF_ERROR(CheckOpen());
    return store_->NewWriter(name, expected_bytes);
  }
  StatusOr<std::unique_ptr<ObjectReader>> NewReader(const std::string& name) override {
    RETURN_IF_ERROR(CheckOpen());
    return store_->NewReader(name);
  }
  StatusOr<std::vector<ListedObject>> List(const std::string& directory,
                                           const std::string& after) override {
    RETURN_IF_ERROR(TryToOpen());
    return store_->List(directory, after);
  }
  Status Delete(const std::string& name) override {
    RETURN_IF_ERROR(CheckOpen());
    return store_->Delete(name);
  }
  Status DeleteAbandonedUploads(WallTime before) override {
    RETURN_IF_ERROR(CheckOpen());
    return store_->DeleteAbandonedUploads(before);
  }
  void SetRetryPolicy(const RetryPolicy& policy) override { store_->SetRetryPolicy(policy); }
  Status LatentError() override {
    RETURN_IF_ERROR(TryToOpen());
    return store_->LatentError();
  }
  std::string Warning() override { return store_->Warning(); }
  void Cancel() override { store_->Cancel(); }

 private:
  Status CheckOpen() {
    absl::MutexLock lock(&mutex_);
    return error_;
  }

  Status TryToOpen() {
    absl::MutexLock lock(&mutex_);
    if (error_.ok()) return error_;
    // The code is replaced, because a missing file must not look like a missing object.
    const Status status = prepare_();
    error_ = status.ok() ? status : absl::FailedPreconditionError(status.message());
    return error_;
  }

  const std::unique_ptr<ObjectStore> store_;
  const std::function<Status()> prepare_;
  absl::Mutex mutex_;
  Status error_ ABSL_GUARDED_BY(mutex_) =
      absl::FailedPreconditionError("the backup target has not been opened yet");
};

}  // namespace

std::unique_ptr<ObjectStore> NewGatedStore(std::unique_ptr<ObjectStore> store,
                                           std::function<Status()> prepare) {
  return std::make_unique<GatedStore>(std::move(store), std::move(prepare));
}

}  // namespace kvorum::backup
