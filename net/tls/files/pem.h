#pragma once
// Loads certificates, keys and CRLs from files, with the error messages of Go's tls.X509KeyPair.

#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "net/tls/openssl_ptr.h"

namespace kvorum::tls {

struct KeyPair {
  X509Ptr leaf;
  std::vector<X509Ptr> chain;  // The intermediates, without the leaf.
  KeyPtr key;
};

// Loads two PEM files and checks that the key matches the certificate. Never prompts for a
// passphrase. Sets *broken_blocks to the number of malformed blocks in the certificate file, which
// are skipped.
StatusOr<KeyPair> LoadKeyPair(const std::string& cert_file, const std::string& key_file,
                              size_t* broken_blocks = nullptr);

// Loads the certificates of a PEM file, and ignores its other blocks. Returns an error if there is
// no certificate. Logs nothing, so it may be called periodically.
StatusOr<std::vector<X509Ptr>> LoadCertificates(const std::string& file);
// The same for PEM text.
StatusOr<std::vector<X509Ptr>> ParseCertificates(std::string_view pem);

// Loads all certificates of a CA bundle. A file without PEM blocks causes only a warning, because
// etcd starts with such a file. Sets *broken_blocks as above.
StatusOr<std::vector<X509Ptr>> LoadCaBundle(const std::string& file,
                                            size_t* broken_blocks = nullptr);

// Returns the serial numbers (big-endian, without leading zeros) in a DER-encoded CRL. As in etcd,
// the CRL's signature and expiry are not checked.
StatusOr<std::set<std::string>> LoadRevokedSerials(const std::string& file);

// Returns a certificate's serial number in the same form.
std::string SerialBytes(const ASN1_INTEGER* serial);

}  // namespace kvorum::tls
