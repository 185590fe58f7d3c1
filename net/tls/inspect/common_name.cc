#include "net/tls/inspect/common_name.h"

#include <vector>

#include "net/tls/files/pem.h"
#include "net/tls/x509/names.h"

namespace kvorum::tls {

StatusOr<std::string> ReadCommonName(const std::string& path) {
  ASSIGN_OR_RETURN(const std::vector<X509Ptr> certificates, LoadCertificates(path));
  return CommonName(certificates.front().get());
}

}  // namespace kvorum::tls
