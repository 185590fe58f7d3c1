#pragma once
// The checks of --check-config that a real start does not run in the same form: it leaves address
// conflicts to the kernel, only warns of expired certificates, and validates the bootstrap settings
// after it has opened the data directory. These functions write no files and use no network.

#include <string>
#include <vector>

#include "base/status.h"
#include "server/config.h"
#include "server/discovery_config.h"
#include "server/tls/expiry.h"

namespace kvorum::server {

// Returns an error if two of the URLs cannot both be bound, because their TCP addresses overlap.
Status CheckAddressConflicts(const std::vector<std::string>& listen_urls);

// Checks the validity periods in all files (tls::CheckValidity), and returns the first error.
Status CheckCertificateDates(const std::vector<tls::CertificateFile>& files);

// Checks --initial-cluster or the discovery flags. A member that has a WAL ignores these settings,
// so an error is only logged if the WAL directory lists a segment.
Status CheckBootstrapSettings(const Config& config, const discovery::Options& options);

}  // namespace kvorum::server
