#pragma once
// Verifies a chain with OpenSSL's rules, as kvorum 0.2.0 did. These accept some certificates that
// Go rejects (docs/certificates.md), which must keep working. The exception is a SAN that evades an
// excluded name constraint, because that is a vulnerability.

#include <string>

#include "net/tls/x509/chain.h"

namespace kvorum::tls {

// The arguments are those of VerifyChain. `chain` cannot be verified again afterwards.
bool PassesOpenSslRules(X509_STORE_CTX* chain, Usage usage, const std::string& host);

}  // namespace kvorum::tls
