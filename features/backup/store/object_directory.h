#pragma once
// ObjectDirectory keeps objects as files under a root directory, which several processes may share.
// Its calls block for as long as the file system does; file_store.h bounds them.
//
// An object is written to a file in kUploadsDirectory, synced, and renamed to its name. The root is
// never created, because the path of an unmounted volume would then fill the disk beneath it.
//
// Thread-safe.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/files/env.h"
#include "features/backup/store/object_store.h"

namespace kvorum::backup {

// This is not a valid component of an object's name, so it is never listed.
inline constexpr std::string_view kUploadsDirectory = ".tmp_uploads";

class ObjectDirectory {
 public:
  // An object that is being written. Destroying it removes its temporary file. Not thread-safe.
  class Upload {
   public:
    explicit Upload(std::shared_ptr<ObjectDirectory> directory)
        : directory_(std::move(directory)) {}
    ~Upload();
    Upload(const Upload&) = delete;
    Upload& operator=(const Upload&) = delete;

    Status Append(std::string_view bytes);
    // REQUIRES: Append has been called.
    Status Commit(const std::string& name);

   private:
    Status Create();

    const std::shared_ptr<ObjectDirectory> directory_;
    std::string path_;  // Empty unless the temporary file exists.
    std::unique_ptr<File> file_;
    uint64_t size_ = 0;
    uint64_t synced_ = 0;
  };

  // Writes fail if they would leave less than `reserve_bytes` free, because the file system may
  // also hold a member's data. The default is a tenth of its capacity, and at most 1 GiB.
  ObjectDirectory(Env& env, std::string root, std::optional<uint64_t> reserve_bytes)
      : env_(env), root_(std::move(root)), reserve_bytes_(reserve_bytes) {}

  StatusOr<std::unique_ptr<File>> Open(const std::string& name);
  // These implement the functions of ObjectStore.
  StatusOr<std::vector<ListedObject>> List(const std::string& directory, const std::string& after);
  Status Delete(const std::string& name);
  Status DeleteAbandonedUploads(WallTime before);

 private:
  // Returns FailedPrecondition if the root is missing or is not a directory.
  Status CheckRoot();
  // Returns the error of CheckRoot if there is one, and otherwise `status`.
  Status RootErrorOr(const Status& status);
  Status CheckSpace(uint64_t bytes);
  // Durably renames the file `path` to the object `name`.
  Status Publish(const std::string& path, const std::string& name);

  Env& env_;
  const std::string root_;
  const std::optional<uint64_t> reserve_bytes_;
  absl::Mutex mutex_;
  // The directory of the last object published. Its ancestors have been synced.
  std::string durable_directory_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace kvorum::backup
