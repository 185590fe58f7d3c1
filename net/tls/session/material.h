#pragma once
// Material: a snapshot of a Context's certificate, key, CA bundle and CRL, loaded into an SSL_CTX.
// It is immutable, so connections can share it.

#include <memory>
#include <set>
#include <string>
#include <vector>

#include "base/status.h"
#include "base/threads/notification.h"
#include "net/tls/files/pem.h"
#include "net/tls/openssl_ptr.h"
#include "net/tls/tls.h"

namespace kvorum::tls {

class OpenSessions;
struct Reload;

struct Material {
  std::shared_ptr<const Options> options;
  bool server = false;
  // If this is set, the files have changed, and the fields below are empty. The handshake must wait
  // for the reload and use its result.
  std::shared_ptr<const Reload> reload;

  SslCtxPtr ctx;
  // True if at least one TLS 1.2 cipher suite is enabled.
  bool has_tls12_ciphers = false;
  // The last valid contents of the CRL and, for a server, the result of its last reload.
  std::set<std::string> revoked_serials;
  Status revoked_status;
  // Shared by all Materials of a Context. Null if it requires no certificate and has no CRL.
  std::shared_ptr<OpenSessions> sessions;
  // The CAs that `kvorum-certs retire-ca` keeps. Null unless a server's bundle shows a rotation.
  StorePtr lasting_cas;

  // Returns true if the peer must present a certificate that is verified against the CAs.
  bool checks_peer() const;
  // Returns etcd's error if the CRL lists the certificate, and "" otherwise.
  std::string RevocationOf(X509* certificate) const;
};

// The Material for each role of a Context.
struct Materials {
  StatusOr<std::shared_ptr<const Material>> server;
  StatusOr<std::shared_ptr<const Material>> client;
};

// A reload that runs on another thread. `result` may be read once `done` has been notified.
struct Reload {
  Notification done;
  Materials result;
};

// Returns true if the given role verifies the certificate of the other side.
bool ChecksPeer(const Options& options, bool server);

// Returns an error if OpenSSL cannot present this key pair, such as one with a 512-bit RSA key.
Status CheckUsable(const KeyPair& pair);

// Creates the SSL_CTX of `material`, whose options, role and CRL are set. `pair` is empty for a
// client without a certificate. `cas` is used only if the options name a CA file.
StatusOr<std::shared_ptr<const Material>> BuildMaterial(Material material, const KeyPair& pair,
                                                        const std::vector<X509Ptr>& cas);

}  // namespace kvorum::tls
