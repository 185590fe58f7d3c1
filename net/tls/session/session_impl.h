#pragma once
// SessionImpl: the OpenSSL implementation of Session. It builds error messages from the state that
// its callbacks record during OpenSSL calls, and from the texts in go_errors.h.

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "net/tls/openssl_ptr.h"
#include "net/tls/session/material.h"
#include "net/tls/session/open_sessions.h"
#include "net/tls/session/session.h"
#include "net/tls/session/socket_bio.h"
#include "net/tls/x509/chain.h"

namespace kvorum::tls {

class SessionImpl : public Session {
 public:
  SessionImpl(std::shared_ptr<const Material> material, int fd, std::string host);
  ~SessionImpl() override { Detach(); }

  // Installs the session callbacks in the SSL_CTX. Call it once, before the first handshake.
  static void InstallHooks(Material* material);

  // Creates the SSL object. Call it first, unless the Material refers to a reload.
  Status Init();

  bool WaitsForReload() const override;
  Progress Handshake() override;
  Progress Read(char* bytes, size_t size, size_t* n) override;
  Progress Write(const char* bytes, size_t size, size_t* n) override;
  bool pending() const override;
  bool exhausted() const override;
  void SendEnd() override;
  void Detach() final;
  bool draining() const override { return IsIn(OpenSession::State::kDraining); }
  const std::string& error() const override { return error_; }
  std::string TimeoutError() const override;
  std::string_view alpn() const override { return alpn_; }
  const PeerIdentity& peer() const override { return peer_; }
  std::string_view server_name() const override { return server_name_; }
  bool FailedOnCertificate() const;  // See certificate_failure.h.

 private:
  friend struct SessionHooks;

  enum class Phase { kHandshake, kOpen, kFailed };

  // Callbacks from OpenSSL.
  int OnClientHello(int* alert);
  int OnAlpn(std::string_view offered, const unsigned char** picked, unsigned char* length);
  bool OnVerify(X509_STORE_CTX* chain);
  void OnAlert(bool received, int alert);

  bool CheckPeer(X509_STORE_CTX* chain);
  bool CheckAllowed() const;
  bool CheckRevoked(X509_STORE_CTX* chain);
  bool Refuse(X509_STORE_CTX* chain, int openssl_error, std::string why);

  // Waits for the reload, and calls Init with its Material.
  Status InitAfterReload();
  void FinishHandshake();
  // Adds this session to the Context's OpenSessions, if its peer has presented a certificate.
  void Register();
  bool IsIn(OpenSession::State state) const {
    return open_ != nullptr && open_->state.load(std::memory_order_relaxed) == state;
  }
  void NoteServerName();
  // Translates the result of an OpenSSL call that returned `result` <= 0.
  Progress Outcome(int result);
  // Returns true if the peer has closed the stream, with close_notify or at a record boundary.
  bool HasEnded(int ssl_error) const;
  Progress Fail(std::string error);
  std::string FailureText(int ssl_error);
  std::string ReasonsText();

  std::shared_ptr<const Material> material_;
  const std::string host_;  // The host of the URL. Empty for servers.
  SocketState socket_;
  SslPtr ssl_;
  std::shared_ptr<OpenSession> open_;  // Null unless Register has added this session.
  Phase phase_ = Phase::kHandshake;
  bool read_ended_ = false;
  bool awaits_data_ = false;  // The handshake is complete, and no Read has returned data yet.
  bool drained_ = false;      // The last Read needed more data from the socket.
  bool unreported_ = false;  // The last Read returned data, and has an end or error left to report.
  bool end_sent_ = false;
  std::optional<int> alert_sent_;
  std::optional<int> alert_received_;
  std::string refusal_;  // Set by a callback. Takes precedence over all other error messages.
  std::string error_;
  std::string alpn_;
  std::string server_name_;
  PeerIdentity peer_;
  std::vector<uint16_t> ciphers_offered_;
};

}  // namespace kvorum::tls
