#pragma once
// An ObjectStore in memory, whose calls a test can observe and fail.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/check.h"
#include "features/backup/store/object_store.h"

namespace kvorum::backup {

// The objects of one target, which several stores may share.
struct MemoryBucket {
  std::map<std::string, std::string> Objects() {
    absl::MutexLock lock(&mutex);
    return objects;
  }

  absl::Mutex mutex;
  std::map<std::string, std::string> objects ABSL_GUARDED_BY(mutex);
};

class MemoryObjectStore : public ObjectStore {
 public:
  // kCommitted follows the creation of an object, so an error there is a lost response.
  enum class Call { kCommit, kCommitted, kRead, kList, kDelete };
  // Runs without a lock before each call, which fails with its error.
  using Hook = std::function<Status(Call call, const std::string& name)>;

  explicit MemoryObjectStore(
      std::shared_ptr<MemoryBucket> bucket = std::make_shared<MemoryBucket>(), Hook hook = {})
      : bucket_(std::move(bucket)), hook_(std::move(hook)) {}

  MemoryBucket& bucket() { return *bucket_; }
  bool cancelled() const { return cancelled_; }

  StatusOr<std::unique_ptr<ObjectWriter>> NewWriter(const std::string& name, uint64_t) override {
    return std::make_unique<Writer>(*this, name);
  }
  StatusOr<std::unique_ptr<ObjectReader>> NewReader(const std::string& name) override {
    RETURN_IF_ERROR(Before(Call::kRead, name));
    absl::MutexLock lock(&bucket_->mutex);
    const auto it = bucket_->objects.find(name);
    if (it == bucket_->objects.end()) return absl::NotFoundError(name + " does not exist");
    return std::make_unique<Reader>(it->second);
  }
  StatusOr<std::vector<ListedObject>> List(const std::string& directory,
                                           const std::string& after) override {
    RETURN_IF_ERROR(Before(Call::kList, directory));
    const std::string prefix = directory.empty() ? "" : directory + "/";
    std::map<std::string, ListedObject> children;
    absl::MutexLock lock(&bucket_->mutex);
    for (auto it = bucket_->objects.lower_bound(prefix + after);
         it != bucket_->objects.end() && it->first.starts_with(prefix); ++it) {
      const size_t slash = it->first.find('/', prefix.size());
      const bool is_directory = slash != std::string::npos;
      const std::string name = it->first.substr(prefix.size(), slash - prefix.size());
      if (name > after) children[name] = {name, is_directory, is_directory ? 0 : it->second.size()};
    }
    std::vector<ListedObject> listed;
    listed.reserve(children.size());
    for (auto& [name, child] : children) listed.push_back(std::move(child));
    return listed;
  }
  Status Delete(const std::string& name) override {
    RETURN_IF_ERROR(Before(Call::kDelete, name));
    absl::MutexLock lock(&bucket_->mutex);
    bucket_->objects.erase(name);
    return absl::OkStatus();
  }
  Status DeleteAbandonedUploads(WallTime) override { return absl::OkStatus(); }
  void Cancel() override { cancelled_ = true; }

 private:
  class Writer : public ObjectWriter {
   public:
    Writer(MemoryObjectStore& store, std::string name) : store_(store), name_(std::move(name)) {}
    Status Append(std::string_view bytes) override {
      bytes_.append(bytes);
      return absl::OkStatus();
    }
    Status Commit() override {
      RETURN_IF_ERROR(store_.Before(Call::kCommit, name_));
      {
        absl::MutexLock lock(&store_.bucket_->mutex);
        const bool added = store_.bucket_->objects.emplace(name_, std::move(bytes_)).second;
        CHECK(added) << name_ << " was written twice";
      }
      return store_.Before(Call::kCommitted, name_);
    }

   private:
    MemoryObjectStore& store_;
    const std::string name_;
    std::string bytes_;
  };

  class Reader : public ObjectReader {
   public:
    explicit Reader(std::string bytes) : bytes_(std::move(bytes)) {}
    StatusOr<std::string> Read(size_t size) override {
      std::string chunk = bytes_.substr(offset_, size);
      offset_ += chunk.size();
      return chunk;
    }

   private:
    const std::string bytes_;
    size_t offset_ = 0;
  };

  Status Before(Call call, const std::string& name) {
    if (cancelled_) return absl::CancelledError("the object store was cancelled");
    return hook_ ? hook_(call, name) : absl::OkStatus();
  }

  const std::shared_ptr<MemoryBucket> bucket_;
  const Hook hook_;
  std::atomic<bool> cancelled_ = false;
};

}  // namespace kvorum::backup
