#pragma once
// The keys and signature algorithms that Go accepts in certificates, with Go's error messages.
// OpenSSL verifies the signatures. Each function returns "" if it finds no error.

#include <string>

#include "net/tls/openssl_ptr.h"

namespace kvorum::tls {

// Checks that the certificate's key is one with which Go verifies signatures.
std::string KeyError(X509* certificate);

// Checks the algorithm with which the certificate is signed.
std::string SignatureAlgorithmError(X509* certificate);

// Checks both of the above, and that the key of `issuer` has signed `child`.
std::string SignatureError(X509* child, X509* issuer);

}  // namespace kvorum::tls
