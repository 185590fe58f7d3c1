#pragma once
// DiskProbe writes and syncs a few bytes once a second, so that an idle member detects a frozen or
// failed disk before a client does. It skips its turn while the disk's regular writer makes
// progress, so it adds no sync to a busy WAL.
//
// The file is unlinked as soon as it is open. It therefore appears in no copy of the directory, and
// the probe keeps writing to the same file system whatever happens to the path.
//
// Step blocks as long as the disk does, so each probe needs its own thread. The accessors are
// thread-safe.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <memory>
#include <string>
#include <utility>

#include "base/clock.h"
#include "base/files/env.h"
#include "server/io_activity.h"

namespace kvorum::server {

class DiskProbe {
 public:
  static constexpr Duration kInterval = std::chrono::seconds(1);
  // A disk is failing after this many consecutive errors.
  static constexpr int kErrorsToFail = 3;

  // `writer` is the disk's regular writer, or null. It and `env` must outlive the probe.
  DiskProbe(Env& env, std::string directory, const IoActivity* writer)
      : env_(env), directory_(std::move(directory)), writer_(writer) {}

  // Call this every kInterval.
  void Step();

  const std::string& directory() const { return directory_; }
  IoActivity::State activity() const { return activity_.Read(); }
  IoActivity::State writer_activity() const {
    return writer_ == nullptr ? IoActivity::State() : writer_->Read();
  }
  // Returns the last error if the disk is failing, and otherwise OK. A full disk and a missing
  // directory do not count, because other components report them.
  Status failure() const;

 private:
  Status Write();

  Env& env_;
  const std::string directory_;
  const IoActivity* const writer_;
  IoActivity activity_;

  // Accessed only by Step.
  uint64_t writes_before_ = 0;
  std::unique_ptr<File> file_;
  int errors_ = 0;

  mutable absl::Mutex mutex_;
  Status failure_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace kvorum::server
