#pragma once
// Builds and validates a certification path with the rules of crypto/x509 and crypto/tls in Go
// 1.26, which etcd 3.7 uses.
//
// Every certificate in the CA bundle is a trust anchor. The search tries each trusted or presented
// certificate that has the issuer's name, and backtracks until one path is valid. Key identifiers
// only order the candidates. At most 100 candidates are tried, as in Go, which bounds the number of
// signature checks and the length of a path.

#include <string>

#include "net/tls/x509/chain.h"

namespace kvorum::tls {

// The arguments are those of VerifyChain.
ChainResult VerifyByGoRules(X509_STORE_CTX* chain, Usage usage, const std::string& host);

// Returns Go's error if the leaf is not valid for `host`. Returns "" if it is, or if `host` is "".
std::string HostError(X509* leaf, const std::string& host);

}  // namespace kvorum::tls
