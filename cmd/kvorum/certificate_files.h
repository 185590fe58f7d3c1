#pragma once
// Lists the certificate files that a configuration uses.

#include <vector>

#include "net/tls/inspect/expiry.h"
#include "server/config.h"
#include "server/discovery/options.h"

namespace kvorum {

// Returns the files of the client, metrics and peer ports. The client port's files are omitted if
// no listener uses TLS. REQUIRES: auto TLS has been applied to `config` (auto_tls.h).
std::vector<tls::CertificateFile> PortCertificateFiles(const server::Config& config);

// Returns the files for connections to the discovery service, if any of them uses TLS.
std::vector<tls::CertificateFile> DiscoveryCertificateFiles(
    const server::discovery::Options& options);

}  // namespace kvorum
