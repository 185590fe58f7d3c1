#pragma once
// Problems with the certificates of connected clients and of peers, for the metrics and for
// `kvorumctl status`. The state belongs to the process, as in reload_status.h.
//
// Threads: any thread may call these functions, but calls of ExamineClients must not overlap.

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/clock.h"
#include "base/status.h"
#include "net/tls/tls.h"

namespace kvorum::tls {

// The types of problems, which are also the types of their conditions in a DescribeResponse.
inline constexpr std::string_view kClientExpiring = "certificate_expiring";
inline constexpr std::string_view kClientCaRetiring = "certificate_ca_retiring";
inline constexpr std::string_view kPeerAddressMismatch = "certificate_address_mismatch";

// All strings are printable ASCII or UTF-8, and have a bounded size.
struct RemoteProblem {
  std::string_view type;
  std::string subject;
  std::string ip;  // "@" for a Unix socket.
  int64_t not_after = 0;
  std::string detail;  // A sentence for operators.
};

// Replaces the problems of clients with those of the current connections. It may verify their
// chains, so do not call it on an event loop.
void ExamineClients(WallTime now);
// Records the outcome of checking a peer's address (verify/verify.h). A mismatch lasts until the
// certificate is accepted, or has not been rejected for 15 s.
void NotePeerAddressCheck(const PeerIdentity& peer, const std::string& ip, const Status& outcome,
                          TimePoint now);
// Returns at most 16 problems of each type. For clients, these expire first. Does no I/O.
std::vector<RemoteProblem> RemoteProblems(TimePoint now);

}  // namespace kvorum::tls
