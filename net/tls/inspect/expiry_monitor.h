#pragma once
// ExpiryMonitor: exports the expiry time of each certificate as a metric, and warns of expiry in
// the server log.
//
// It polls the files on its own thread, so it sees a rotated file even if no handshake occurs, and
// a scrape never waits for the disk. A file's warnings are logged as soon as they are due, and then
// daily. If a file becomes unusable, its last values remain, so that alerts do not resolve. Each
// poll also reloads the changed files of every Context and rechecks its sessions, and Collect adds
// the results (reload_status.h, remote_problems.h).
//
// Threads: Collect and Certificates are thread-safe. Poll must not be called after Start.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <string>
#include <thread>
#include <vector>

#include "base/clock.h"
#include "base/metrics/metrics.h"
#include "base/status.h"
#include "base/threads/notification.h"
#include "net/tls/files/files.h"
#include "net/tls/inspect/expiry.h"

namespace kvorum::tls {

class ExpiryMonitor {
 public:
  // This is also the time for which a session drains, which must span a peer stream's heartbeat.
  static constexpr Duration kPollInterval = std::chrono::seconds(5);
  static constexpr Duration kWarningInterval = std::chrono::hours(24);

  // `clock` must outlive the monitor.
  ExpiryMonitor(const std::vector<CertificateFile>& files, const Clock* clock);
  ~ExpiryMonitor();
  ExpiryMonitor(const ExpiryMonitor&) = delete;
  ExpiryMonitor& operator=(const ExpiryMonitor&) = delete;

  // Polls once, and then every `interval` on a new thread. Without files, it starts no thread.
  Status Start(Duration interval = kPollInterval);
  // Reads the files that have changed, and logs the warnings that are due.
  void Poll() ABSL_LOCKS_EXCLUDED(mutex_);
  void Collect(metrics::Samples* samples) const ABSL_LOCKS_EXCLUDED(mutex_);
  // Returns the certificates that the last poll found.
  std::vector<CertificateInUse> Certificates() const ABSL_LOCKS_EXCLUDED(mutex_);

 private:
  struct Watched {
    CertificateFile file;
    FileStamp stamp;    // Identifies the file version that was last read.
    std::string error;  // The error of the last read, or empty if it succeeded.
    std::vector<Validity> certificates;
    TimePoint next_warning = TimePoint::min();
  };

  static void Reload(Watched* watched);

  const Clock* const clock_;
  std::vector<Watched> watched_;
  mutable absl::Mutex mutex_;
  std::vector<CertificateInUse> in_use_ ABSL_GUARDED_BY(mutex_);
  Notification stop_;
  std::thread thread_;
};

}  // namespace kvorum::tls
