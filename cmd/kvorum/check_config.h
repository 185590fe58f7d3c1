#pragma once
// Additional checks for --check-config. A real start does not run them in this form: it leaves
// address conflicts to the kernel, only warns of expired certificates, and validates the bootstrap
// settings after it has opened the data directory. These functions write no files and use no
// network.

#include <string>
#include <vector>

#include "base/status.h"
#include "net/tls/inspect/expiry.h"
#include "server/config.h"
#include "server/discovery/options.h"

namespace kvorum {

// Returns an error if two of the URLs cannot both be bound, because their TCP addresses overlap.
Status CheckAddressConflicts(const std::vector<std::string>& listen_urls);

// Checks the validity periods in all files (tls::CheckValidity), and returns the first error.
Status CheckCertificateDates(const std::vector<tls::CertificateFile>& files);

// Logs a warning for each certificate of the ports that etcd and kvorum treat differently.
void WarnOfCertificateDifferences(const server::Config& config);

// Logs a warning if --peer-crl-file lists this member's own peer certificate.
void WarnOfRevokedPeerCertificate(const server::Config& config);

// Logs a warning if --memory-limit-bytes leaves too little of the host's or the cgroup's memory.
void WarnOfSmallMemory(const server::Config& config);

// Predicts from file types and permissions whether --audit-log can be written.
Status CheckAuditLogPath(const std::string& path);

// Checks --initial-cluster or the discovery flags. A member that has a WAL ignores these settings,
// so if the WAL directory has a segment, an error is logged instead of returned.
Status CheckBootstrapSettings(const server::Config& config,
                              const server::discovery::Options& options);

}  // namespace kvorum
