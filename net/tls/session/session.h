#pragma once
// Session: a non-blocking TLS connection over one connected socket. The caller owns the socket,
// which must stay open until the session is detached or destroyed. No method waits for the socket,
// even if that is a blocking one.
//
// An operation that cannot proceed returns kWantRead or kWantWrite. The caller then waits for the
// socket and retries. Call Handshake until it returns kDone, and then Read and Write in any order.
// The first error is permanent. Any type of stream socket works, and a broken connection does not
// raise SIGPIPE.
//
// Threads: not thread-safe. A read and a write must not run concurrently either.

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "net/tls/session/context.h"
#include "net/tls/tls.h"

namespace kvorum::tls {

enum class Progress { kDone, kWantRead, kWantWrite, kEnd, kFailed };

class Session {
 public:
  // Returns an error if the context has no certificate.
  static StatusOr<std::unique_ptr<Session>> NewServer(Context* context, int fd);
  // `server_name` is the host of the URL, for which the server's certificate must be valid. It may
  // be empty only if server verification is disabled. The session offers Options::client_alpn.
  static StatusOr<std::unique_ptr<Session>> NewClient(Context* context, int fd,
                                                      std::string server_name);
  virtual ~Session() = default;

  // Returns true while changed files are being reloaded. Handshake would block until that is done,
  // so an event loop must first wait for this to become false, as Stream does.
  virtual bool WaitsForReload() const = 0;
  // Advances the handshake. Returns kDone only after the peer has passed the checks of the CAs, the
  // CRL, the allowed common names and the allowed host names. The checks of verify.h, which need
  // DNS, are not included.
  virtual Progress Handshake() = 0;
  // Returns kDone after reading *n > 0 bytes, or kEnd if the peer has closed the stream, with or
  // without close_notify.
  virtual Progress Read(char* bytes, size_t size, size_t* n) = 0;
  // Returns kDone after writing *n > 0 bytes. The next call must begin with the remaining bytes,
  // unchanged, because some of them may already be in transit.
  virtual Progress Write(const char* bytes, size_t size, size_t* n) = 0;
  // Returns true if Read may return buffered data, the end of the stream or an error, which polling
  // the socket would miss. Always false right after Read has returned kWantRead.
  virtual bool pending() const = 0;
  // Returns true if the last Read returned all the bytes that had arrived, so that the caller can
  // wait for the socket without another Read. The socket may still hold an EOF.
  virtual bool exhausted() const = 0;
  // Sends close_notify, at most once and on a best-effort basis.
  virtual void SendEnd() = 0;
  // Call this before closing the socket. Until then, another thread shuts the socket down if the
  // peer's certificate is withdrawn.
  virtual void Detach() = 0;
  // Returns true if the peer's CA has left the bundle. The socket will be shut down in a few
  // seconds, so the owner should finish its work and move to a new connection.
  virtual bool draining() const = 0;

  // After kFailed, returns Go's message for the error, such as "tls: client didn't provide a
  // certificate", "remote error: tls: bad certificate" or "EOF".
  virtual const std::string& error() const = 0;
  // Returns the message for a caller's timeout: "read tcp 127.0.0.1:2379->...: i/o timeout".
  virtual std::string TimeoutError() const = 0;
  // Returns the negotiated ALPN protocol. Valid after the handshake.
  virtual std::string_view alpn() const = 0;
  // Set as soon as the chain is verified, so it is also available if the peer's name is rejected.
  virtual const PeerIdentity& peer() const = 0;
  // Returns the name that the client sent by SNI, even if the handshake failed.
  virtual std::string_view server_name() const = 0;
};

// Returns true if any session of this process is draining.
bool AnySessionIsDraining();

// Returns the common name of the peer's certificate if it was verified against the CAs, and ""
// otherwise. `session` may be null.
inline std::string VerifiedName(const Session* session) {
  return session != nullptr && session->peer().verified ? session->peer().common_name : "";
}

}  // namespace kvorum::tls
