#pragma once
// Reports whether the TLS files of this process can be loaded, for the metrics and for `kvorumctl
// status`. The state belongs to the process, because the ports are open before the member is.
//
// Threads: any thread may call these functions.

#include <string>
#include <string_view>
#include <vector>

#include "base/metrics/metrics.h"
#include "base/status.h"

namespace kvorum::tls {

// The result of the last attempt to load a file.
struct FileStatus {
  std::string kind;  // "key_pair", "ca_bundle" or "crl".
  std::string path;  // For a key pair, the path of the certificate.
  Status status;
  // For a CA bundle or a CRL, the number and the digest of the CAs or serials that are in use, or
  // "none". It does not depend on their order, or on when the CRL was signed.
  std::string contents;
};

// Returns one status for each file that a Context uses, ordered by kind and path. Does no I/O.
std::vector<FileStatus> FileStatuses();

// Reloads the changed files of every Context, and blocks until that is done. This reveals a failure
// or a repair even if no handshake occurs. It then drains or closes the sessions whose certificates
// are no longer accepted, and closes those that the previous call began to drain. Calls must not
// overlap.
void ReloadChangedFiles();

// Returns a sentence that says how a file of this kind affects connections while it is unusable.
std::string_view EffectOfFailure(std::string_view kind);

// Adds the metric kvorum_tls_reload_failing. Does no I/O.
void CollectFileStatuses(metrics::Samples* samples);

}  // namespace kvorum::tls
