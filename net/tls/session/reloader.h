#pragma once
// Reloader: keeps the Material of a Context up to date with its files.
//
// The key pairs, the CA bundle and the CRL are loaded independently, and each only when its own
// files have changed. A key pair or CA bundle that fails to load leaves its last valid version in
// use. A CRL that fails to load rejects the certificate of every incoming connection, because it
// may hold new revocations. Outgoing connections use its last valid version.
//
// Threads: thread-safe. A reload runs on a `tls-reload` thread, which exits when it is done. The
// mutex is a leaf lock, and is never held during I/O or parsing.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <memory>
#include <set>
#include <string>
#include <thread>
#include <vector>

#include "base/status.h"
#include "net/tls/files/files.h"
#include "net/tls/files/pem.h"
#include "net/tls/session/material.h"
#include "net/tls/session/reload_status.h"

namespace kvorum::tls {

class Reloader {
 public:
  // Loads all files on the calling thread, and returns the first error.
  static StatusOr<std::shared_ptr<Reloader>> New(std::shared_ptr<const Options> options);
  // Returns the reloaders that exist in this process.
  static std::vector<std::shared_ptr<Reloader>> All();

  explicit Reloader(std::shared_ptr<const Options> options);
  ~Reloader();
  Reloader(const Reloader&) = delete;
  Reloader& operator=(const Reloader&) = delete;

  // Returns the Material for a new handshake. If a file has changed, it requests a reload and
  // returns a Material that refers to it. Calls only stat(), and never waits for the reload.
  StatusOr<std::shared_ptr<const Material>> Get(bool server) ABSL_LOCKS_EXCLUDED(mutex_);
  // Returns the Materials of the files as they were last loaded.
  Materials Current() const ABSL_LOCKS_EXCLUDED(mutex_);
  // Checks the established sessions against the loaded files (open_sessions.h).
  void RecheckSessions() ABSL_LOCKS_EXCLUDED(mutex_);
  // Returns the result of the last attempt to load each file.
  std::vector<FileStatus> Statuses() const ABSL_LOCKS_EXCLUDED(mutex_);

 private:
  // One file, or the two files of a key pair, and the last valid contents.
  template <typename Contents>
  struct Source {
    const char* kind;                // See FileStatus.
    std::vector<std::string> paths;  // Empty if the source is not configured.
    std::vector<FileStamp> stamps;   // From the last attempt.
    Status status;                   // From the last attempt.
    Contents contents;
    size_t broken_blocks = 0;  // The number of malformed PEM blocks beside `contents`.
  };

  // The state that handshakes see.
  struct Published {
    Materials materials;
    std::vector<FileStamp> stamps;  // One per path, taken before the files were read.
    bool retry = false;             // True after an error that can end without a change to a file.
    std::vector<FileStatus> statuses;
  };

  // Loads `source` if it has changed. Returns true if its contents were replaced.
  template <typename Contents, typename Load>
  bool Update(Source<Contents>* source, Load load);
  // Loads the sources that have changed, and publishes the new Material.
  Materials LoadChanged() ABSL_LOCKS_EXCLUDED(mutex_);
  Materials Build() const;
  // Runs the requested reloads until none is left.
  void Run() ABSL_LOCKS_EXCLUDED(mutex_);

  const std::shared_ptr<const Options> options_;
  std::vector<std::string> paths_;  // The files of all sources. Constant after construction.
  std::shared_ptr<OpenSessions> sessions_;  // See Material. Constant after construction.

  // These belong to New, and then to the thread that has set `running_`.
  bool started_ = false;  // False during the first load.
  Source<KeyPair> pair_ = {.kind = "key_pair"};
  Source<KeyPair> client_pair_ = {.kind = "key_pair"};
  Source<std::vector<X509Ptr>> cas_ = {.kind = "ca_bundle"};
  Source<std::set<std::string>> crl_ = {.kind = "crl"};
  Materials built_;

  mutable absl::Mutex mutex_;
  Published published_ ABSL_GUARDED_BY(mutex_);
  std::shared_ptr<Reload> requested_ ABSL_GUARDED_BY(mutex_);  // Null once it has begun.
  bool running_ ABSL_GUARDED_BY(mutex_) = false;
  std::thread thread_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace kvorum::tls
