#include "net/tls/files/file_hints.h"

#include <openssl/err.h>
#include <openssl/pkcs12.h>

#include <memory>

#include "net/tls/openssl_ptr.h"

namespace kvorum::tls {
namespace {

using Pkcs12Ptr = std::unique_ptr<PKCS12, OpenSslFree<PKCS12_free>>;

// `decode` is one of OpenSSL's d2i functions.
template <typename Ptr, typename Decode>
bool ParsesAs(std::string_view der, Decode decode) {
  const auto* at = reinterpret_cast<const unsigned char*>(der.data());
  const Ptr parsed(decode(nullptr, &at, static_cast<long>(der.size())));
  ERR_clear_error();
  return parsed != nullptr;
}

}  // namespace

std::string_view WhyNotPem(std::string_view contents) {
  if (contents.find_first_not_of(" \t\r\n") == std::string_view::npos) return "the file is empty";
  if (contents.starts_with("\xff\xfe") || contents.starts_with("\xfe\xff")) {
    return "the file is encoded in UTF-16; save it as ASCII or UTF-8";
  }
  if (contents.starts_with("LS0tLS1CRUdJTi")) {  // "-----BEGIN "
    return "the file is base64-encoded PEM; decode it with `base64 -d`";
  }
  if (contents.find("-----BEGIN ") != std::string_view::npos) {
    return "the PEM block is truncated, indented or damaged, or has lost its line breaks";
  }
  if (ParsesAs<X509Ptr>(contents, d2i_X509)) {
    return "the file is a DER certificate; convert it with `openssl x509 -inform DER`";
  }
  if (ParsesAs<Pkcs12Ptr>(contents, d2i_PKCS12)) {
    return "the file is a PKCS #12 archive; extract it with `openssl pkcs12 -nodes`";
  }
  if (ParsesAs<KeyPtr>(contents, d2i_AutoPrivateKey)) {
    return "the file is a DER private key; convert it with `openssl pkey -inform DER`";
  }
  return "";
}

}  // namespace kvorum::tls
