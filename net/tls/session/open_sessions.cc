#include "net/tls/session/open_sessions.h"

#include <sys/socket.h>

#include <utility>

#include "base/log/log.h"
#include "base/net/socket_address.h"
#include "net/tls/session/session.h"
#include "net/tls/x509/chain.h"
#include "net/tls/x509/names.h"

namespace kvorum::tls {
namespace {

std::atomic<int> draining_sessions = 0;

// Returns the error of verifying the chain against the CAs, or "" if it is still trusted.
std::string DistrustOf(const OpenSession& session, X509_STORE* cas) {
  const ChainContext chain(cas, session.chain);
  X509_STORE_CTX_set_flags(chain.get(), X509_V_FLAG_NO_CHECK_TIME);
  const Usage usage = session.server ? Usage::kClientAuth : Usage::kServerAuth;
  return VerifyChain(chain.get(), usage, "").error;
}

}  // namespace

bool AnySessionIsDraining() { return draining_sessions.load() > 0; }

bool DependsOnRetiringCa(OpenSession* session, const std::shared_ptr<const Material>& material) {
  if (std::exchange(session->examined, material).lock() != material) {
    session->ca_retiring =
        material->lasting_cas && !DistrustOf(*session, material->lasting_cas.get()).empty();
  }
  return session->ca_retiring;
}

void OpenSessions::Add(std::shared_ptr<OpenSession> session) {
  absl::MutexLock lock(&mutex_);
  sessions_.insert(std::move(session));
}

void OpenSessions::Remove(const std::shared_ptr<OpenSession>& session) {
  absl::MutexLock lock(&mutex_);
  if (sessions_.erase(session) == 0) return;
  if (session->state == OpenSession::State::kDraining) --draining_sessions;
}

std::vector<std::shared_ptr<OpenSession>> OpenSessions::All() {
  absl::MutexLock lock(&mutex_);
  return {sessions_.begin(), sessions_.end()};
}

void OpenSessions::Recheck(const Materials& current) {
  for (const std::shared_ptr<OpenSession>& session : All()) {
    const auto& material = session->server ? current.server : current.client;
    if (material.ok() && session->state != OpenSession::State::kClosed) Recheck(session, *material);
  }
}

// A Material has the last valid CRL and CA bundle, so an unusable file changes no verdict.
void OpenSessions::Recheck(const std::shared_ptr<OpenSession>& session,
                           const std::shared_ptr<const Material>& material) {
  using State = OpenSession::State;
  if (std::exchange(session->checked, material).lock() != material) {
    for (const X509Ptr& certificate : session->chain) {
      const std::string revocation = material->RevocationOf(certificate.get());
      if (!revocation.empty()) return SetState(session, State::kClosed, revocation);
    }
    // The system's CAs are not reloaded when they change.
    if (material->checks_peer() && !material->options->trusted_ca_file.empty()) {
      session->distrust = DistrustOf(*session, SSL_CTX_get_cert_store(material->ctx.get()));
    }
  }
  const bool was_open = session->state == State::kOpen;
  if (!session->distrust.empty()) {
    SetState(session, was_open ? State::kDraining : State::kClosed, session->distrust);
  } else if (!was_open) {
    SetState(session, State::kOpen, "");  // The CA is back in the bundle.
  }
}

void OpenSessions::SetState(const std::shared_ptr<OpenSession>& session, OpenSession::State state,
                            const std::string& reason) {
  using State = OpenSession::State;
  std::string remote;
  {
    absl::MutexLock lock(&mutex_);
    if (!sessions_.contains(session)) return;
    if (session->state.exchange(state) == State::kDraining) --draining_sessions;
    if (state == State::kDraining) ++draining_sessions;
    if (state != State::kClosed) return;
    remote = RemoteAddress(session->fd).text;
    shutdown(session->fd, SHUT_RDWR);
  }
  LOG_WARN("closed a connection whose certificate is no longer accepted", {"remote-addr", remote},
           {"common-name", CommonName(session->chain.front().get())}, {"error", reason});
}

}  // namespace kvorum::tls
