#pragma once
// ManifestGuard is a RocksDB file system that keeps every file which the next open may need.
//
// An edit whose write or sync has failed may still be in the MANIFEST, and after a failed switch to
// a new MANIFEST, CURRENT may name either one. RocksDB assumes that the edit is lost, and does not
// always protect the files that the other outcome needs:
//   - 7.8 deletes the output of CompactFiles, and then the old MANIFEST if the switch fails.
//   - 9.10 quarantines the files of the first failed edit, but not those of further failures.
//
// The MANIFEST is therefore "in doubt" from such a failure, and from the start of a switch, until
// CURRENT has been renamed and its directory synced. RocksDB switches at its next edit. Meanwhile,
// deletions of SST files and MANIFESTs are deferred. Files that were created after the failure are
// exempt until the rename is attempted, because only a new MANIFEST can name them. Failed attempts
// on a full disk thus do not use up more and more space.
//
// Deletions that are still deferred at close are left to the next open. Thread-safe. One guard
// serves one database.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>
#include <rocksdb/file_system.h>

#include <memory>
#include <set>
#include <string>
#include <thread>

namespace kvorum::mvcc {

class ManifestGuard : public rocksdb::FileSystemWrapper {
 public:
  using FileSystemWrapper::FileSystemWrapper;
  const char* Name() const override { return "KvorumManifestGuard"; }

  // Returns true if the MANIFEST on disk may differ from RocksDB's state in memory.
  bool in_doubt() const;

  rocksdb::IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                                    std::unique_ptr<rocksdb::FSWritableFile>* result,
                                    rocksdb::IODebugContext* context) override;
  rocksdb::IOStatus NewDirectory(const std::string& path, const rocksdb::IOOptions& options,
                                 std::unique_ptr<rocksdb::FSDirectory>* result,
                                 rocksdb::IODebugContext* context) override;
  rocksdb::IOStatus RenameFile(const std::string& from, const std::string& to,
                               const rocksdb::IOOptions& options,
                               rocksdb::IODebugContext* context) override;
  rocksdb::IOStatus DeleteFile(const std::string& path, const rocksdb::IOOptions& options,
                               rocksdb::IODebugContext* context) override;

 private:
  class ManifestFile;
  class SyncedDirectory;

  void OnManifestError(const std::string& path);
  // If this sync has completed a switch, ends the doubt and carries out the deferred deletions.
  void OnDirectorySync(bool succeeded);

  mutable absl::Mutex mutex_;
  // Initially true, because the previous process may have exited after a failed sync.
  bool in_doubt_ ABSL_GUARDED_BY(mutex_) = true;
  // The base names of files that nothing reachable from CURRENT can name. Empty unless in doubt.
  std::set<std::string> unreachable_ ABSL_GUARDED_BY(mutex_);
  std::set<std::string> deferred_paths_ ABSL_GUARDED_BY(mutex_);
  // The thread that has renamed CURRENT and has yet to sync the directory. Another job's sync does
  // not count, because RocksDB discards the edit if this thread's sync fails. DirFsyncOptions
  // cannot identify that sync, because rocksdb::EnvWrapper drops them.
  std::thread::id switching_thread_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace kvorum::mvcc
