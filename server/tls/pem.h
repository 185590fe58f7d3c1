#pragma once
// Certificates, keys and revocation lists from files, with the errors of Go's tls.X509KeyPair.

#include <set>
#include <string>
#include <vector>

#include "base/status.h"
#include "server/tls/openssl_ptr.h"

namespace kvorum::server::tls {

struct KeyPair {
  X509Ptr leaf;
  std::vector<X509Ptr> chain;  // without the leaf
  KeyPtr key;
};

// Both files as PEM; the key's is never asked a passphrase for. Checks that they belong together.
StatusOr<KeyPair> LoadKeyPair(const std::string& cert_file, const std::string& key_file);

// All certificates of a PEM file. A file without PEM blocks only gets a warning, because etcd
// starts with it.
StatusOr<std::vector<X509Ptr>> LoadAuthorities(const std::string& file);

// Serial numbers (big endian, without leading zeros) of a revocation list in DER. Its signature and
// expiry are not checked, as etcd does not either.
StatusOr<std::set<std::string>> LoadRevokedSerials(const std::string& file);

// The serial of a certificate in the same form.
std::string SerialBytes(const ASN1_INTEGER* serial);

}  // namespace kvorum::server::tls
