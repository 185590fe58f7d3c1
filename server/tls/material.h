#pragma once
// Material: a snapshot of a Context's certificate, key, CA bundle and CRL, loaded into an SSL_CTX.
// It is immutable, so connections can share it.

#include <memory>
#include <set>
#include <string>

#include "base/status.h"
#include "server/tls/openssl_ptr.h"
#include "server/tls/tls.h"

namespace kvorum::server::tls {

struct Material {
  std::shared_ptr<const Options> options;
  bool server = false;
  SslCtxPtr ctx;
  // True if at least one TLS 1.2 cipher suite is enabled.
  bool has_tls12_ciphers = false;
  // The files of the local key pair (empty if there is none), and the result of loading them.
  std::string cert_file;
  std::string key_file;
  Status pair_status;
  // The contents of the CRL and the result of loading it. Only servers use them.
  std::set<std::string> revoked_serials;
  Status revoked_status;

  // Returns true if the peer must present a certificate that is verified against the CAs.
  bool checks_peer() const;
};

// These read the files. They return an error if the CA file is unusable. Errors in the key pair and
// the CRL are recorded in the Material instead.
StatusOr<std::shared_ptr<const Material>> LoadServerMaterial(
    std::shared_ptr<const Options> options);
StatusOr<std::shared_ptr<const Material>> LoadClientMaterial(
    std::shared_ptr<const Options> options);

}  // namespace kvorum::server::tls
