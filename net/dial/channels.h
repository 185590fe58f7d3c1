#pragma once
// gRPC channels to the endpoints of a cluster, with the TLS and keepalive settings of etcd's Go
// client. Discovery and kvorumctl use them.

#include <grpcpp/channel.h>
#include <grpcpp/support/channel_arguments.h>

#include <memory>
#include <string>
#include <vector>

#include "base/status.h"
#include "net/dial/options.h"

namespace kvorum::dial {

// An endpoint converted to a gRPC target. TargetOf accepts "http://h:1", "https://h:1",
// "unix:///run/x.sock", "unixs:///run/x.sock" and "h:1". The last form uses TLS if the options
// require it.
struct Target {
  std::string address;
  bool tls = false;
};
Target TargetOf(const std::string& endpoint, const Options& options);

// Returns true if at least one endpoint is reached with TLS.
bool UsesTls(const Options& options);

// Validates the TLS files, with Go's messages. gRPC would merely fail every handshake.
Status CheckTlsFiles(const Options& options);

// Returns an unconnected channel, with `arguments` in addition to the settings of `options`.
// REQUIRES: the TLS files have been validated.
StatusOr<std::shared_ptr<grpc::Channel>> OpenChannel(const std::string& endpoint,
                                                     const Options& options,
                                                     grpc::ChannelArguments arguments = {});

// Returns one unconnected channel per endpoint, in order. Returns InvalidArgument or NotFound, with
// Go's message, if a TLS file is unusable.
StatusOr<std::vector<std::shared_ptr<grpc::Channel>>> OpenChannels(const Options& options);

// Runs gRPC's I/O for `time`; connections make progress only while a thread polls. Unlike
// Channel::WaitForStateChange(), this does not rely on gRPC's timers (see rpc_timeout.h).
void PollConnections(Duration time);

}  // namespace kvorum::dial
