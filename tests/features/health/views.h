#pragma once
// A healthy ClusterView, which tests then damage.

#include <string>

#include "base/strings.h"
#include "features/health/cluster_view.h"

namespace kvorum::health {

inline constexpr int64_t kNow = 1'800'000'000;  // 2027-01-15T08:00:00Z

// Returns a cluster of the members m1, m2 and so on, with the IDs a1, a2 and so on. m1 leads.
inline ClusterView HealthyView(uint64_t size = 3) {
  ClusterView view = {.id = ClusterId(0xc1), .committed = Index(10'000), .now = kNow};
  for (uint64_t i = 1; i <= size; ++i) {
    const std::string url = StrCat("http://m", i, ":2379");
    const MemberState state = {.cluster = view.id,
                               .id = MemberId(0xa0 + i),
                               .program = Program::kKvorum,
                               .etcd_version = "3.7.4",
                               .kvorum_version = "1.2.3",
                               .leader = MemberId(0xa1),
                               .term = Term(2),
                               .committed = view.committed,
                               .applied = view.committed,
                               .db_size_bytes = 20'000'000,
                               .db_in_use_bytes = 10'000'000,
                               .quota_bytes = 2'000'000'000,
                               .disk_free_bytes = {{"data", 50'000'000'000}}};
    view.members.push_back({.id = state.id,
                            .name = StrCat("m", i),
                            .peer_urls = {StrCat("http://m", i, ":2380")},
                            .client_urls = {url},
                            .state = state,
                            .endpoint = url});
  }
  return view;
}

inline void MakeUnreachable(Member* member) {
  member->state.reset();
  member->failures = {{.endpoint = member->client_urls[0], .cause = "connection refused"}};
}

}  // namespace kvorum::health
