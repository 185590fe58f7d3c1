#pragma once
// PinnedEnv is an Env that keeps using the directories that it found first, whatever happens to
// their paths.
//
// A path can lead to another directory at any time, after a mount, a lazy unmount, a rename, a
// changed symbolic link, or a deletion and re-creation. A process that resolved its paths again
// would then overwrite or delete files that it has neither read nor locked. PinnedEnv opens a
// descriptor for a directory at its first use, and resolves every later path from the descriptor of
// its deepest pinned ancestor. Each level has its own descriptor, because a lookup from the parent
// would still cross a new mount on the child.
//
// Renames and removals through this Env update the pins. They fail if the name no longer belongs to
// the pinned directory. A pinned directory that another process has deleted appears empty, and no
// file can be created in it.
//
// Paths are compared as text, apart from "." and repeated slashes. Thread-safe, and no mutex is
// held during a system call, so a call that hangs blocks no other.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/files/env_posix.h"

namespace kvorum {

// Returns `path` without "." components and without repeated or trailing slashes. It keeps "..",
// whose meaning depends on symbolic links.
std::string NormalizePath(std::string_view path);

// Returns true if `path` is `dir` or lies under it. Both must be normalized.
bool IsAtOrUnder(std::string_view path, std::string_view dir);

class PinnedEnv final : public PosixEnvironment {
 public:
  // The ways in which this Env can hold a path.
  enum class Held { kDirectory, kReadOnlyFile, kWritableFile };
  // Selects pinned directories and open files by their normalized path.
  using Filter = std::function<bool(const std::string& path, Held held)>;

  // A path that no longer leads to the directory or file that this Env holds.
  struct Loss {
    enum class Cause {
      kDeleted,   // The directory was deleted.
      kMissing,   // Nothing is at the path.
      kReplaced,  // Another directory or file is at the path.
    };
    std::string path;  // Normalized.
    Cause cause = Cause::kMissing;

    // Returns the finding as a sentence for operators.
    std::string ToString() const;
  };

  // `pins` returns true for the normalized paths of the directories to pin. If it accepts a path,
  // it must accept the ancestors too.
  explicit PinnedEnv(std::function<bool(const std::string& dir)> pins);

  // Resolves the selected paths anew, and returns the first that is provably lost. Parents come
  // before their children, and directories before files. An error such as EIO or EACCES proves
  // nothing and is ignored. Blocks as long as the file system does.
  std::optional<Loss> FindLoss(const Filter& filter);
  // Returns true if `filter` selects a file that is open.
  bool HasOpenFile(const Filter& filter);

  FileLocation Locate(const std::string& path, Target target) override;
  StatusOr<std::unique_ptr<File>> Open(const std::string& path, OpenMode mode,
                                       uint32_t permissions = 0600) override;
  Status CreateDir(const std::string& dir, uint32_t permissions = 0700) override;
  Status Rename(const std::string& from, const std::string& to) override;
  Status RemoveFile(const std::string& path) override;
  Status RemoveDir(const std::string& dir) override;

 private:
  using Identity = std::pair<uint64_t, uint64_t>;  // The device and the inode.
  struct OpenFile {
    std::weak_ptr<const void> lifetime;
    Identity identity;
    Held held = Held::kReadOnlyFile;
  };
  using Pins = std::map<std::string, FileLocation>;
  using OpenFiles = std::multimap<std::string, OpenFile>;

  // The private methods require normalized paths.
  std::optional<FileLocation> FindPin(const std::string& dir);
  FileLocation LocateEntry(const std::string& path);
  FileLocation LocateDirectory(const std::string& dir);
  // Fails if `path` is pinned and its name in the parent now leads to something else.
  Status CheckEntryIsPinned(const std::string& path);

  // Runs `change`, which removes `to` or renames `from` to it, and updates the pins and open files
  // if it succeeds. `from` is empty for a removal.
  Status Change(const std::string& from, const std::string& to,
                const std::function<Status()>& change);
  void Move(const std::string& from, const std::string& to, Pins* dropped)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void RefreshIdentity(const std::string& path);
  bool IsChanging(const std::string& path) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  std::optional<Loss::Cause> CompareWithPath(const std::string& path, Identity held) const;
  std::optional<Loss> CheckDirectory(const std::string& path, const FileLocation& pin);
  std::optional<Loss> CheckFile(const std::string& path, const OpenFile& file);

  const std::function<bool(const std::string&)> should_pin_;
  const std::string working_dir_;  // Its path at construction, or "." if that is unknown.

  absl::Mutex mutex_;
  Pins pins_ ABSL_GUARDED_BY(mutex_);
  OpenFiles files_ ABSL_GUARDED_BY(mutex_);  // May include files that have been closed.
  // The paths that this Env is renaming or removing, which FindLoss must not report.
  std::multiset<std::string> changing_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace kvorum
