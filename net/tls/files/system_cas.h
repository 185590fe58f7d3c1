#pragma once
// Finds the system's CAs where Go does (crypto/x509/root_unix.go): in the file $SSL_CERT_FILE or
// the distribution's bundle, and in all files of the directories $SSL_CERT_DIR or the
// distribution's directories. OpenSSL alone reads only the files there that have hashed names.

#include "net/tls/openssl_ptr.h"

namespace kvorum::tls {

// Adds the system's CAs to `store`. Skips the files and certificates that cannot be read.
void AddSystemCas(X509_STORE* store);

}  // namespace kvorum::tls
