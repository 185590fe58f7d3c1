#pragma once
// Certificate chain verification. OpenSSL builds and verifies the chain. The order of the checks,
// the extended key usage rules and the error messages follow Go's crypto/x509.

#include <string>

#include "server/tls/openssl_ptr.h"

namespace kvorum::server::tls {

enum class Usage { kClientAuth, kServerAuth };
// The result of a verification. It determines which TLS alert is sent.
enum class Verdict { kTrusted, kUnknownAuthority, kExpired, kRefused };

struct ChainResult {
  Verdict verdict = Verdict::kTrusted;
  std::string error;  // "x509: ...", or empty if the chain is trusted.
};

// Verifies `chain`, which holds the leaf, the intermediates that the peer sent and the trusted CAs.
// Unless `host` is empty, the leaf must also be valid for that host.
ChainResult VerifyChain(X509_STORE_CTX* chain, Usage usage, const std::string& host);

}  // namespace kvorum::server::tls
