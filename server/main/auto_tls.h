#pragma once
// Self-signed certificates for --auto-tls and --peer-auto-tls.
//
// They are generated at the first start and stored under <data-dir>/fixtures. As in etcd, they
// replace all TLS settings of the port except the versions and cipher suites, so no client
// certificate is required. Explicitly configured certificates take precedence.

#include "base/status.h"
#include "server/config.h"

namespace kvorum::server {

// These update the TLS options in `config` and may create files. Call them before Transport::Listen
// and FrontEnd::Listen.
Status PrepareClientTls(Config* config);
Status PreparePeerTls(Config* config);

}  // namespace kvorum::server
