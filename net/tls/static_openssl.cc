// Makes OpenSSL independent of the host's distribution in the statically linked programs
// (cmake/static.cmake).
//
// Follows Go crypto/x509/root_linux.go for the paths of CA bundles.

#include <openssl/crypto.h>
#include <unistd.h>

#include <cstdlib>

namespace kvorum {
namespace {

constexpr const char* kSystemCaBundles[] = {
    "/etc/ssl/certs/ca-certificates.crt",                 // Debian, Ubuntu
    "/etc/pki/tls/certs/ca-bundle.crt",                   // Fedora, RHEL
    "/etc/ssl/ca-bundle.pem",                             // openSUSE
    "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem",  // CentOS, RHEL
    "/etc/ssl/cert.pem",                                  // Alpine
};

[[gnu::constructor]] void ConfigureStaticOpenSsl() {
  // The host's openssl.cnf is written for another version, and can load shared libraries.
  OPENSSL_init_crypto(OPENSSL_INIT_NO_LOAD_CONFIG, nullptr);
  // OpenSSL's built-in paths exist only on Debian.
  for (const char* const bundle : kSystemCaBundles) {
    if (access(bundle, R_OK) != 0) continue;
    setenv("SSL_CERT_FILE", bundle, /*replace=*/0);
    break;
  }
}

}  // namespace
}  // namespace kvorum
