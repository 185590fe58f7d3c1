#pragma once
// Self-signed certificates for --auto-tls and --peer-auto-tls.
//
// They are generated at the first start and stored under <data-dir>/fixtures. As in etcd, they
// replace all TLS settings of the port except the versions and cipher suites, so no client
// certificate is required. Explicitly configured certificates take precedence.

#include "base/status.h"
#include "net/tls/session/self_signed.h"
#include "server/config.h"

namespace kvorum {

// These update the TLS options in `config` and may create files. Call them before Transport::Listen
// and FrontEnd::Listen. Afterwards, the auto TLS option is set only if it has taken effect.
//
// With kSkip, they create no files. If the certificate does not exist yet, they change the port's
// listen URLs to plaintext, so that the remaining settings can be checked without it.
Status PrepareClientTls(server::Config* config,
                        tls::IfMissing if_missing = tls::IfMissing::kGenerate);
Status PreparePeerTls(server::Config* config,
                      tls::IfMissing if_missing = tls::IfMissing::kGenerate);

}  // namespace kvorum
