#pragma once
// Certificate chain verification. A chain is trusted if it passes the rules of Go's crypto/x509
// (go_chain.h). Otherwise it is trusted with a warning if it passes OpenSSL's rules
// (openssl_chain.h), which are the only ones that kvorum 0.2.0 applied. Errors are always Go's.

#include <string>
#include <vector>

#include "net/tls/openssl_ptr.h"

namespace kvorum::tls {

// Matches Go: RSA keys need at least 1024 bits, and SHA-1 signatures are rejected.
inline constexpr int kSecurityLevel = 1;

enum class Usage { kClientAuth, kServerAuth };
// The result of a verification. It determines which TLS alert is sent.
enum class Verdict { kTrusted, kUnknownAuthority, kExpired, kRefused };

struct ChainResult {
  Verdict verdict = Verdict::kTrusted;
  // Go's error, such as "x509: ...". It is also set for a chain that only OpenSSL's rules trust.
  std::string error;
};

// Verifies `chain`, which holds the leaf, the certificates that the peer sent and the trusted CAs.
// Unless `host` is empty, the leaf must also be valid for that host. Validity periods are ignored
// if `chain` has the flag X509_V_FLAG_NO_CHECK_TIME.
ChainResult VerifyChain(X509_STORE_CTX* chain, Usage usage, const std::string& host);

// Returns false if `chain` has that flag.
bool ChecksTime(X509_STORE_CTX* chain);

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

// Returns the trusted certificates with this subject, as OpenSSL compares names.
std::vector<X509Ptr> TrustedWithSubject(X509_STORE_CTX* chain, const X509_NAME* subject);

}  // namespace kvorum::tls
