#include "net/tls/session/key_usage.h"

#include <memory>

namespace kvorum::tls {

void AssumeDigitalSignature(X509* leaf) {
  constexpr int kDigitalSignatureBit = 0;
  const int index = X509_get_ext_by_NID(leaf, NID_key_usage, -1);
  if (index < 0) return;
  X509_EXTENSION* const extension = X509_get_ext(leaf, index);
  const std::unique_ptr<ASN1_BIT_STRING, OpenSslFree<ASN1_BIT_STRING_free>> usage(
      static_cast<ASN1_BIT_STRING*>(X509V3_EXT_d2i(extension)));
  if (!usage || ASN1_BIT_STRING_get_bit(usage.get(), kDigitalSignatureBit) == 1) return;
  if (ASN1_BIT_STRING_set_bit(usage.get(), kDigitalSignatureBit, 1) != 1) return;
  unsigned char* der = nullptr;
  const int size = i2d_ASN1_BIT_STRING(usage.get(), &der);
  if (size > 0) ASN1_OCTET_STRING_set(X509_EXTENSION_get_data(extension), der, size);
  OPENSSL_free(der);
}

}  // namespace kvorum::tls
