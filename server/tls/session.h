#pragma once
// Session: TLS on one connected socket, which stays the caller's and outlives it. It never blocks,
// whether the socket would or not.
//
// A step is tried, and says what it waits for; the caller waits for that and tries again. Handshake
// until kDone, then Read and Write in any order. The first error is final. The socket may be of any
// kind; a broken one raises no SIGPIPE.
//
// Threads: one at a time. Reads and writes of one session exclude each other, too.

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "server/tls/context.h"

namespace kvorum::server::tls {

enum class Progress { kDone, kWantRead, kWantWrite, kEnd, kFailed };

// The other side's identity, as its certificate has it. Empty without a certificate.
struct PeerIdentity {
  bool verified = false;  // by authorities, that is
  std::string common_name;
  std::vector<std::string> dns_names;
  std::vector<std::string> ip_addresses;  // as text
};

class Session {
 public:
  // Errors: of the authorities' file. One of the certificate fails the handshake, so that the other
  // side hears of it.
  static StatusOr<std::unique_ptr<Session>> NewServer(Context* context, int fd);
  // `server_name`: the host of the URL; what its certificate must be good for. It may be empty only
  // where servers are not verified. Offers the options' client_alpn.
  static StatusOr<std::unique_ptr<Session>> NewClient(Context* context, int fd,
                                                      std::string server_name);
  virtual ~Session() = default;

  // kDone only after the rules about who may connect were applied as well (authorities, revoked,
  // common names, host names; not those of verify.h that look up names).
  virtual Progress Handshake() = 0;
  // kDone with *n > 0 bytes; kEnd: the other side has ended the stream, in order or not.
  virtual Progress Read(char* bytes, size_t size, size_t* n) = 0;
  // kDone with the *n > 0 bytes that found room. The rest must be offered again first, and as it
  // was: a part of it may be on its way.
  virtual Progress Write(const char* bytes, size_t size, size_t* n) = 0;
  // True if Read may give something, the end or an error included, without looking at the socket,
  // so that waiting for the socket would miss it. Never after Read has said kWantRead.
  virtual bool pending() const = 0;
  // Says to the other side that nothing follows; best effort, once.
  virtual void SendEnd() = 0;

  // After kFailed: what happened in Go's words, such as "tls: client didn't provide a certificate",
  // "remote error: tls: bad certificate", "EOF".
  virtual const std::string& error() const = 0;
  // The words for a caller who has waited too long: "read tcp 127.0.0.1:2379->...: i/o timeout".
  virtual std::string TimeoutError() const = 0;
  // After the handshake.
  virtual std::string_view alpn() const = 0;
  // Known as soon as its authority is, so of those who are refused for their names as well.
  virtual const PeerIdentity& peer() const = 0;
  // The name that a client asked for by SNI; of those who are refused as well.
  virtual std::string_view server_name() const = 0;
};

// The CommonName of the other side's certificate if authorities vouch for it, else "". `session`
// may be null.
inline std::string VerifiedName(const Session* session) {
  return session != nullptr && session->peer().verified ? session->peer().common_name : "";
}

}  // namespace kvorum::server::tls
