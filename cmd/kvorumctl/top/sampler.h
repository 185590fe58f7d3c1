#pragma once
// Sampler takes activity samples on all members at once. It follows membership changes, reconnects
// to restarted members and renews its login, so it can run indefinitely.

#include <cstdint>
#include <vector>

#include "base/clock.h"
#include "base/status.h"
#include "cmd/kvorumctl/client/client.h"
#include "cmd/kvorumctl/status/member_links.h"
#include "cmd/kvorumctl/top/rates.h"

namespace kvorum::ctl::top {

// The longest list that a member returns.
inline constexpr int64_t kMaxRows = 1000;

class Sampler {
 public:
  // `client` must outlive the sampler.
  explicit Sampler(Client& client) : client_(client) {}

  // Logs in and finds the members. After a failure, the previous members remain in use.
  Status Connect();
  // Returns one result for each member. Ignores the request's limit, because a row that is small on
  // one member may be among the largest of the cluster. REQUIRES: Connect has succeeded once.
  std::vector<MemberSample> Take(kvorumpb::ActivityRequest request);

 private:
  std::vector<MemberSample> TakeOnce(const kvorumpb::ActivityRequest& request) const;

  Client& client_;
  std::vector<MemberLink> links_;
  TimePoint connected_at_;
  bool member_lost_ = false;
};

}  // namespace kvorum::ctl::top
