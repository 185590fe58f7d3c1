#pragma once
// OpenSessions: the established sessions of one Context, with the certificates that their peers
// presented. It closes a session whose certificate is no longer accepted.
//
//   open --its CA leaves the bundle--> draining --the next Recheck--> closed
//   open or draining --the CRL lists its certificate--> closed
//
// A routine CA rotation also ends with the removal of a CA, so the owner of a draining session gets
// time to move its work to a new connection. A session is closed by shutting down its socket, which
// wakes any owner as a disconnect does. Expiry closes nothing.
//
// Threads: thread-safe, but calls of Recheck must not overlap. The mutex is a leaf lock, and is not
// held while a chain is verified.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <atomic>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "net/tls/openssl_ptr.h"
#include "net/tls/session/material.h"

namespace kvorum::tls {

struct OpenSession {
  enum class State { kOpen, kDraining, kClosed };

  int fd = -1;
  bool server = false;
  std::vector<X509Ptr> chain;             // The leaf is first.
  std::weak_ptr<const Material> checked;  // The last Material that `chain` was checked against.
  std::string distrust;                   // The reason for kDraining.
  std::atomic<State> state = State::kOpen;
  std::string remote_ip;  // "@" for a Unix socket.
  int64_t opened = 0;     // In seconds since the Unix epoch.
  // The last result of DependsOnRetiringCa, and its Material.
  bool ca_retiring = false;
  std::weak_ptr<const Material> examined;
};

// Returns true if the chain is not trusted without the CAs that are being retired. Verifies it once
// for each Material. Calls must not overlap.
bool DependsOnRetiringCa(OpenSession* session, const std::shared_ptr<const Material>& material);

class OpenSessions {
 public:
  void Add(std::shared_ptr<OpenSession> session) ABSL_LOCKS_EXCLUDED(mutex_);
  // The session's socket is not used after this returns.
  void Remove(const std::shared_ptr<OpenSession>& session) ABSL_LOCKS_EXCLUDED(mutex_);
  std::vector<std::shared_ptr<OpenSession>> All() ABSL_LOCKS_EXCLUDED(mutex_);
  // Checks the sessions against the current files, and advances their states.
  void Recheck(const Materials& current) ABSL_LOCKS_EXCLUDED(mutex_);

 private:
  void Recheck(const std::shared_ptr<OpenSession>& session,
               const std::shared_ptr<const Material>& material) ABSL_LOCKS_EXCLUDED(mutex_);
  // Does nothing if the session has been removed. `reason` is logged for kClosed.
  void SetState(const std::shared_ptr<OpenSession>& session, OpenSession::State state,
                const std::string& reason) ABSL_LOCKS_EXCLUDED(mutex_);

  absl::Mutex mutex_;
  std::set<std::shared_ptr<OpenSession>> sessions_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace kvorum::tls
