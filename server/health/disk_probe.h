#pragma once
// DiskProbe writes and syncs a few bytes, so that a member detects a frozen or failed disk before a
// client does. An idle member does so once a minute, and on request. The probe adds no sync to a
// disk whose writer makes progress.
//
// The file is unlinked as soon as it is open. It therefore appears in no copy of the directory, and
// the probe keeps writing to the same file system whatever happens to the path.
//
// Step blocks as long as the disk does, so each probe needs its own thread. The other methods,
// except Watch, are thread-safe.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "base/clock.h"
#include "base/files/env.h"
#include "server/io_activity.h"

namespace kvorum::server {

// Returns an error if the owner, mode or attributes of `directory` keep this process from listing
// it or creating files in it. It writes nothing while the kernel grants access. May block.
Status CheckDirectoryAccess(Env& env, const std::string& directory);

class DiskProbe {
 public:
  static constexpr Duration kInterval = std::chrono::seconds(1);
  static constexpr Duration kIdleInterval = std::chrono::minutes(1);
  // A disk is failing after this many consecutive errors.
  static constexpr int kErrorsToFail = 3;

  enum class Writer {
    kOnThisDisk,
    // Its writes cause others on this disk that are not visible, so the probe accompanies them.
    kElsewhere,
  };

  // `env`, `clock` and `writer` must outlive the probe.
  DiskProbe(Env& env, const Clock& clock, std::string directory, const IoActivity& writer,
            Writer place)
      : env_(env),
        clock_(clock),
        directory_(std::move(directory)),
        writer_(writer),
        place_(place) {}

  // Writes if that is due. Call this every kInterval.
  void Step();
  // Runs other I/O between two steps. It counts as activity, because it can block the probe.
  void Watch(const std::function<void()>& work);

  enum class Result { kRecent, kRequested, kPending };
  // Returns kRecent if the disk was observed within `max_age`. Otherwise the next Step writes, and
  // only the first caller gets kRequested.
  Result Request(Duration max_age);

  const std::string& directory() const { return directory_; }
  IoActivity::State activity() const { return activity_.Read(); }
  IoActivity::State writer_activity() const {
    return place_ == Writer::kOnThisDisk ? writer_.Read() : IoActivity::State();
  }
  // Returns the last error if the disk is failing, and otherwise OK. A full disk and a missing
  // or inaccessible directory do not count, because other components report them.
  Status failure() const;

 private:
  bool IsDue();
  void ObserveWriter() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  Status Write();

  Env& env_;
  const Clock& clock_;
  const std::string directory_;
  const IoActivity& writer_;
  const Writer place_;
  IoActivity activity_;

  // Accessed only by Step.
  uint64_t writes_before_ = 0;
  std::unique_ptr<File> file_;
  int errors_ = 0;

  mutable absl::Mutex mutex_;
  // The time of the last result or of the writer's last progress, and its count of writes then.
  TimePoint observed_at_ ABSL_GUARDED_BY(mutex_) = TimePoint::min();
  uint64_t observed_writes_ ABSL_GUARDED_BY(mutex_) = 0;
  bool requested_ ABSL_GUARDED_BY(mutex_) = false;
  Status failure_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace kvorum::server
