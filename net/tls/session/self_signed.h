#pragma once
// Generates self-signed certificates for --auto-tls and --peer-auto-tls.

#include <string>
#include <vector>

#include "base/status.h"
#include "net/tls/tls.h"

namespace kvorum::tls {

// The action to take if the key pair does not exist yet.
enum class IfMissing {
  kGenerate,
  kSkip,  // Writes nothing, and returns options without a key pair.
};

// Returns `options` with <dir>/cert.pem and <dir>/key.pem as both the server and the client key
// pair. Existing files are reused, even if the certificate has expired. Otherwise an ECDSA P-521
// pair is generated that is valid for `hosts` ("host" or "host:port") and for `years`. Only the
// owner can read the key. Each file is written atomically.
//
// The options that verify peers (CA bundle, CRL, required certificates and allowed names) are
// dropped with a warning, because the peers' certificates are self-signed too. etcd also drops
// them. Returns InvalidArgument if `years` is 0 (with etcd's message) or more than 200.
// Follows etcd client/pkg/transport SelfCert.
StatusOr<Options> WithSelfSigned(Options options, const std::string& dir,
                                 const std::vector<std::string>& hosts, unsigned years,
                                 IfMissing if_missing = IfMissing::kGenerate);

}  // namespace kvorum::tls
