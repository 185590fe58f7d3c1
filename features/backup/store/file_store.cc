#include "features/backup/store/file_store.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "base/strings.h"
#include "features/backup/store/object_directory.h"
#include "features/backup/store/object_name.h"
#include "features/backup/store/timed_calls.h"

namespace kvorum::backup {
namespace {

// The unit of reads and writes. A smaller object costs only one switch to another thread.
constexpr size_t kFileChunkBytes = 1 << 20;

class FileStore final : public ObjectStore {
 public:
  FileStore(Env& env, const std::string& root, const FileStoreOptions& options)
      : root_(root),
        timeout_(options.timeout),
        directory_(std::make_shared<ObjectDirectory>(env, root, options.reserve_bytes)) {}

  StatusOr<std::unique_ptr<ObjectWriter>> NewWriter(const std::string& name, uint64_t) override {
    RETURN_IF_ERROR(calls_.CheckCancelled());
    RETURN_IF_ERROR(CheckObjectName(name));
    return std::make_unique<Writer>(*this, name);
  }

  StatusOr<std::unique_ptr<ObjectReader>> NewReader(const std::string& name) override {
    RETURN_IF_ERROR(calls_.CheckCancelled());
    RETURN_IF_ERROR(CheckObjectName(name));
    return std::make_unique<Reader>(*this, name);
  }

  StatusOr<std::vector<ListedObject>> List(const std::string& directory,
                                           const std::string& after) override {
    if (!directory.empty()) RETURN_IF_ERROR(CheckObjectName(directory));
    const auto listed = std::make_shared<std::vector<ListedObject>>();
    RETURN_IF_ERROR(Run("listing", directory, [objects = directory_, directory, after, listed] {
      ASSIGN_OR_RETURN(*listed, objects->List(directory, after));
      return absl::OkStatus();
    }));
    return std::move(*listed);
  }

  Status Delete(const std::string& name) override {
    RETURN_IF_ERROR(CheckObjectName(name));
    return Run("deleting", name, [objects = directory_, name] { return objects->Delete(name); });
  }

  Status DeleteAbandonedUploads(WallTime before) override {
    return Run("cleaning", kUploadsDirectory,
               [objects = directory_, before] { return objects->DeleteAbandonedUploads(before); });
  }

  void Cancel() override { calls_.Cancel(); }

 private:
  class Writer final : public ObjectWriter {
   public:
    Writer(FileStore& store, std::string name)
        : store_(store),
          name_(std::move(name)),
          upload_(std::make_shared<ObjectDirectory::Upload>(store.directory_)) {}
    ~Writer() override {
      if (upload_ != nullptr) store_.calls_.Release(std::move(upload_));
    }

    Status Append(std::string_view bytes) override {
      RETURN_IF_ERROR(store_.calls_.CheckCancelled());
      while (!bytes.empty()) {
        const size_t size = std::min(bytes.size(), kFileChunkBytes - buffer_.size());
        buffer_.append(bytes.substr(0, size));
        bytes.remove_prefix(size);
        if (buffer_.size() == kFileChunkBytes) RETURN_IF_ERROR(Flush(/*commit=*/false));
      }
      return absl::OkStatus();
    }

    Status Commit() override {
      RETURN_IF_ERROR(Flush(/*commit=*/true));
      upload_.reset();
      return absl::OkStatus();
    }

   private:
    Status Flush(bool commit) {
      const Status status =
          store_.Run("writing", name_,
                     [upload = upload_, bytes = std::exchange(buffer_, {}), name = name_, commit] {
                       RETURN_IF_ERROR(upload->Append(bytes));
                       return commit ? upload->Commit(name) : absl::OkStatus();
                     });
      // The temporary file was removed, which must not be mistaken for a missing object.
      return absl::IsNotFound(status) ? absl::AbortedError(status.message()) : status;
    }

    FileStore& store_;
    const std::string name_;
    std::shared_ptr<ObjectDirectory::Upload> upload_;  // Null after Commit.
    std::string buffer_;
  };

  class Reader final : public ObjectReader {
   public:
    Reader(FileStore& store, std::string name) : store_(store), name_(std::move(name)) {}
    ~Reader() override {
      if (!at_end_) store_.calls_.Release(std::move(source_));
    }

    StatusOr<std::string> Read(size_t size) override {
      RETURN_IF_ERROR(store_.calls_.CheckCancelled());
      RETURN_IF_ERROR(failure_);
      std::string bytes;
      do {
        if (unread_.empty() && !at_end_) RETURN_IF_ERROR(failure_ = Fill());
        const std::string_view taken = unread_.substr(0, size - bytes.size());
        bytes.append(taken);
        unread_.remove_prefix(taken.size());
      } while (bytes.size() < size && !at_end_);
      return bytes;
    }

   private:
    struct Source {
      // Reads the next chunk. Closes the file after its last chunk.
      Status Next(ObjectDirectory& directory, const std::string& name) {
        if (file == nullptr) {
          ASSIGN_OR_RETURN(file, directory.Open(name));
          ASSIGN_OR_RETURN(size, file->Size());
        }
        chunk.resize(std::min<uint64_t>(kFileChunkBytes, size - offset));
        ASSIGN_OR_RETURN(const size_t read, file->ReadAt(offset, chunk));
        if (read < chunk.size()) return absl::DataLossError("the file was truncated");
        offset += read;
        if (offset == size) file.reset();
        return absl::OkStatus();
      }

      std::unique_ptr<File> file;
      uint64_t size = 0;
      uint64_t offset = 0;
      std::string chunk;
    };

    Status Fill() {
      RETURN_IF_ERROR(store_.Run("reading", name_,
                                 [source = source_, objects = store_.directory_, name = name_] {
                                   return source->Next(*objects, name);
                                 }));
      unread_ = source_->chunk;
      at_end_ = source_->file == nullptr;
      return absl::OkStatus();
    }

    FileStore& store_;
    const std::string name_;
    std::shared_ptr<Source> source_ = std::make_shared<Source>();
    std::string_view unread_;  // A suffix of the source's chunk.
    bool at_end_ = false;
    Status failure_;  // After a failure, an abandoned thread may still use the source.
  };

  Status Run(std::string_view action, std::string_view name, std::function<Status()> work) {
    const Status status = calls_.Run(std::move(work), timeout_);
    if (status.ok()) return status;
    // Most errors of Env name their path already.
    const std::string path = JoinPath(root_, name);
    if (ToStd(status.message()).find(path) != std::string_view::npos) return status;
    return WithContext(status, StrCat(action, " ", path));
  }

  const std::string root_;
  const Duration timeout_;
  const std::shared_ptr<ObjectDirectory> directory_;
  TimedCalls calls_;
};

}  // namespace

std::unique_ptr<ObjectStore> NewFileStore(Env& env, const std::string& root,
                                          const FileStoreOptions& options) {
  return std::make_unique<FileStore>(env, root, options);
}

}  // namespace kvorum::backup
