#pragma once
// ReplacementStatus reports --auto-join-size and the progress of a replacement: in the server log,
// in metrics and to `kvorumctl status`. Service passes it what the member observes.
//
// Thread-safe.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <map>
#include <set>
#include <string>
#include <vector>

#include "base/clock.h"
#include "features/join/options.h"
#include "features/join/protocol/messages.h"
#include "features/join/service/leader_view.h"
#include "server/extension/extension.h"

namespace kvorum::join {

class ReplacementStatus final : public server::Extension {
 public:
  // A newcomer counts as waiting until `request_interval` after its last request. `clock` must
  // outlive this object.
  ReplacementStatus(const Options& options, const Clock* clock, Duration request_interval)
      : options_(options), clock_(*clock), request_interval_(request_interval) {}

  // Called after each sample. The view of a member that does not lead has no dead voters.
  void Update(const LeaderView& view);
  // Called with each request, on every member, because a newcomer may not reach the leader.
  void OnRequest(const Request& request);
  // Called with the leader's response to each join request.
  void OnResponse(const Request& request, const Verdict& verdict);
  // Returns why no spare can take over, or an empty string if one can.
  std::string LackOfSpares() const;
  // Returns the peer URLs of the newcomers that have recently sent a request, on any member.
  std::set<std::string> NewcomerUrls() const;

  void CollectMetrics(metrics::Samples* samples) const override;
  void Describe(kvorumpb::DescribeResponse* response) const override;

 private:
  struct Newcomer {
    TimePoint seen;
    std::vector<std::string> peer_urls;
    std::string obstacle;  // As the newcomer reports it, after its name.
    // The last response of this member as the leader.
    TimePoint answered;
    bool accepted = false;
    std::string refusal;  // Like `obstacle`, which earlier releases do not send.
  };
  size_t CountSpares() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  std::vector<std::string> Rejections() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const Options options_;
  const Clock& clock_;
  const Duration request_interval_;

  mutable absl::Mutex mutex_;
  std::vector<MemberId> dead_voters_ ABSL_GUARDED_BY(mutex_);
  MemberId successor_ ABSL_GUARDED_BY(mutex_);
  std::map<MemberId, Newcomer> newcomers_ ABSL_GUARDED_BY(mutex_);
  std::string obstacle_ ABSL_GUARDED_BY(mutex_);  // The last response to a spare.
};

}  // namespace kvorum::join
