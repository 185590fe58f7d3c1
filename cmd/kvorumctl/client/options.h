#pragma once
// etcdctl's connection flags and their meaning. Follows etcd etcdctl/ctlv3/command/global.go.

#include <ostream>
#include <string_view>
#include <vector>

#include "cmd/cli/command.h"
#include "cmd/kvorumctl/client/host.h"
#include "net/dial/options.h"

namespace kvorum::ctl {

// As in etcdctl, the exit code if no endpoint can be reached or the login fails.
inline constexpr int kExitBadConnection = 2;

struct ClientOptions {
  // The endpoints, timeouts, TLS files and credentials.
  dial::Options service;
  int max_request_bytes = 0;
  int max_response_bytes = 0;
  bool debug = false;  // Enables gRPC's log on stderr.
};

std::vector<cli::FlagSpec> ConnectionFlags();

// Fills in `options` from the values of ConnectionFlags. It may look up SRV records, prompt for a
// password and read the TLS files. An error has the exit code that etcdctl uses for it.
cli::Ending ReadClientOptions(const cli::FlagValues& flags, const Host& host,
                              std::ostream& warnings, ClientOptions* options);

// Returns true if `token` can be sent as gRPC metadata.
bool IsValidToken(std::string_view token);

}  // namespace kvorum::ctl
