#pragma once
// In TLS 1.2, OpenSSL uses an ECDSA server certificate only if its key usage includes
// digitalSignature, on both sides of the connection. Go ignores the key usage of a leaf.
//
// OpenSSL has no option for this. It does keep the signed encoding of a certificate apart from the
// decoded extensions, so the bit is added only to the latter. The certificate that is sent and
// verified does not change.

#include "net/tls/openssl_ptr.h"

namespace kvorum::tls {

// Makes OpenSSL treat the leaf as if it had digitalSignature. REQUIRES: no other thread uses it,
// and OpenSSL has not yet cached its extensions, as after d2i_X509 or X509_dup.
void AssumeDigitalSignature(X509* leaf);

}  // namespace kvorum::tls
