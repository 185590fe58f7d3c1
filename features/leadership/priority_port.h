#pragma once
// PriorityPort carries one member's Report to another, over the peer port.
//
// Thread-safe.

#include <cstdint>
#include <functional>
#include <limits>
#include <string>

#include "base/clock.h"
#include "base/status.h"
#include "base/types.h"
#include "features/leadership/options.h"

namespace kvorum::leadership {

// A member's statement of whether it should lead. The defaults describe a member that cannot make
// one, such as etcd, so that only its progress in Raft counts.
struct Report {
  MemberId id;
  uint32_t priority = kDefaultPriority;
  std::string fault;  // Why it must not lead now, such as "disk_stalled". Empty if it may.
  Index applied{std::numeric_limits<uint64_t>::max()};
  uint64_t connected_voters = std::numeric_limits<uint64_t>::max();  // Including itself.
  // If not 0, the member has recently transferred its leadership to `chosen_leader` on request, who
  // thereby leads `chosen_term`.
  MemberId chosen_leader;
  Term chosen_term;

  friend bool operator==(const Report&, const Report&) = default;
};

class PriorityPort {
 public:
  using ReportDone = std::function<void(StatusOr<Report>)>;

  virtual ~PriorityPort() = default;

  // `report` runs on an I/O thread, until Peers::Stop returns, and must not block.
  virtual void ServeReports(std::function<Report()> report) = 0;
  // Calls `done` once, within `timeout`, on any thread, and not after Peers::Stop has returned. The
  // error is Unimplemented if the server responds that it has no reports.
  virtual void RequestReport(const std::string& url, Duration timeout, ReportDone done) = 0;
  // Returns true if the peer is known to run a release with reports. The error Unimplemented then
  // comes from a proxy.
  virtual bool SupportsReports(MemberId /*id*/) const { return false; }
};

}  // namespace kvorum::leadership
