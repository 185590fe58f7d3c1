#pragma once
// Builds and validates a certification path with the rules of crypto/x509 and crypto/tls in Go
// 1.26, which etcd 3.7 uses.
//
// Every certificate in the CA bundle is a trust anchor. The search tries each trusted or presented
// certificate that has the issuer's name, and backtracks until one path is valid. Key identifiers
// only order the candidates. At most 100 candidates are tried, as in Go, which bounds the number of
// signature checks and the length of a path.

#include <string>
#include <vector>

#include "net/tls/openssl_ptr.h"

namespace kvorum::tls {

enum class Usage { kClientAuth, kServerAuth };
// The result of a verification. It determines which TLS alert is sent.
enum class Verdict { kTrusted, kUnknownAuthority, kExpired, kRefused };

struct ChainResult {
  Verdict verdict = Verdict::kTrusted;
  std::string error;  // Go's error, such as "x509: ...". It is empty if the chain is trusted.
};

// Verifies `chain`, which holds the leaf, the certificates that the peer sent and the trusted CAs.
// Unless `host` is empty, the leaf must also be valid for that host. Validity periods are ignored
// if `chain` has the flag X509_V_FLAG_NO_CHECK_TIME.
ChainResult VerifyChain(X509_STORE_CTX* chain, Usage usage, const std::string& host);

// Returns Go's error if the leaf is not valid for `host`. Returns "" if it is, or if `host` is "".
std::string HostError(X509* leaf, const std::string& host);

// Holds the argument of VerifyChain outside a handshake.
class ChainContext {
 public:
  // `presented` begins with the leaf. Both arguments must outlive the object.
  ChainContext(X509_STORE* trusted, const std::vector<X509Ptr>& presented);
  ~ChainContext();
  ChainContext(const ChainContext&) = delete;
  ChainContext& operator=(const ChainContext&) = delete;

  X509_STORE_CTX* get() const { return context_; }

 private:
  STACK_OF(X509) * const presented_;
  X509_STORE_CTX* const context_;
};

// Returns a store that trusts these certificates.
StorePtr NewStore(const std::vector<X509Ptr>& cas);

}  // namespace kvorum::tls
