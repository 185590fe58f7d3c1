#pragma once
// DuplicateReports logs that two processes use one member ID and passes that to the handler. Each
// of the three parties learns of it in its own way: a peer from its DuplicateGuard, the duplicate
// from the status of a rejected stream, and the original from a header in the peer's probe.
//
// A duplicate keeps redialing while it runs, so a report ends when it has not been repeated for
// Timing::duplicate_timeout.
//
// Threads: any. The work is done on the accept loop.

#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "base/types.h"
#include "net/http/io_loop.h"
#include "net/http/message.h"
#include "server/peer/link/peer_context.h"

namespace kvorum::server::peer {

// In a probe, holds the incarnation and the host of a duplicate of the probed member.
inline constexpr char kDuplicateHeader[] = "X-Kvorum-Duplicate";

class DuplicateReports {
 public:
  // `context` must outlive this object, and this object must outlive the accept loop's thread.
  explicit DuplicateReports(const PeerContext* context) : context_(context) {}

  // Reports that a duplicate of `peer` has sent a request from `host`.
  void OnPeerCloned(MemberId peer, std::string_view host);
  // Reports that `peer` has rejected this process as a duplicate.
  void OnRejectedBy(MemberId peer);
  // Reports a duplicate of this member if `probe` names one.
  void OnProbe(const http::Request& probe);

 private:
  void Report(MemberId id, std::string detail);

  const PeerContext* const context_;
  // The timers that end the reports. An entry exists for each reported member.
  std::map<MemberId, std::unique_ptr<http::Timer>> expiries_;
};

}  // namespace kvorum::server::peer
