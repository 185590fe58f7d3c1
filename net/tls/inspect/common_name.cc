#include "net/tls/inspect/common_name.h"

#include <vector>

#include "net/tls/files/pem.h"
#include "net/tls/session/material.h"
#include "net/tls/x509/names.h"

namespace kvorum::tls {

StatusOr<std::string> ReadCommonName(const std::string& path) {
  ASSIGN_OR_RETURN(const std::vector<X509Ptr> certificates, LoadCertificates(path));
  return CommonName(certificates.front().get());
}

std::optional<PeerIdentity> ClientIdentityOf(Context* context) {
  const std::shared_ptr<const Material> material = context->ForClient().value_or(nullptr);
  if (material == nullptr || material->ctx == nullptr) return std::nullopt;
  X509* const certificate = SSL_CTX_get0_certificate(material->ctx.get());
  return certificate == nullptr ? std::nullopt : std::optional(IdentityOf(certificate));
}

}  // namespace kvorum::tls
