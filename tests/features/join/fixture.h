#pragma once
// Members, requests and a leader's view for the tests of --auto-join. Member n has the name "m<n>"
// and, unless it has joined since, the ID n.

#include <set>
#include <string>

#include "base/sha256.h"
#include "base/strings.h"
#include "features/join/service/admission.h"
#include "server/version.h"

namespace kvorum::join {

inline constexpr ClusterId kCluster(0xc1);
inline constexpr char kToken[] = "etcd-cluster";

inline std::string NameOfMember(uint64_t n) { return StrCat("m", n); }
inline std::string UrlOf(uint64_t n) { return StrCat("http://m", n, ":2380"); }

inline server::MemberInfo StartedMember(uint64_t n) {
  return {.id = MemberId(n),
          .name = NameOfMember(n),
          .peer_urls = {UrlOf(n)},
          .client_urls = {StrCat("http://m", n, ":2379")}};
}

inline server::PeerFacts HealthyFollower() {
  return {.link = {.active_since = TimePoint()},
          .report = server::peer::Report(),
          .responded = true,
          .match = Index(9)};
}

// Adds the samples of `timeouts` election timeouts, in which all but `silent` keep up.
inline void Observe(LeaderView* view, int timeouts, const std::set<uint64_t>& silent = {}) {
  FollowerHealth::Sample sample{.term = Term(2), .election_timeout = std::chrono::seconds(1)};
  for (const auto& [id, member] : view->table.members) {
    sample.followers[id] = silent.contains(id.value()) ? server::PeerFacts() : HealthyFollower();
  }
  for (int i = 0; i < timeouts * FollowerHealth::kSamplesPerTimeout; ++i) view->health.Add(sample);
}

// Member 1 leads the healthy voters 1 to `voters`.
inline LeaderView HealthyCluster(uint64_t voters) {
  LeaderView view{.self = MemberId(1),
                  .cluster = kCluster,
                  .cluster_version = "3.7.0",
                  .token_digest = HexSha256(kToken)};
  for (uint64_t n = 1; n <= voters; ++n) view.table.members[MemberId(n)] = StartedMember(n);
  Observe(&view, 1);
  return view;
}

inline Request JoinRequestOf(uint64_t n, MemberId id) {
  return {.sender = {.id = id, .name = NameOfMember(n), .peer_urls = {UrlOf(n)}},
          .token_digest = HexSha256(kToken),
          .join = true,
          .cluster = kCluster,
          .max_learners = 1,
          .server_version = server::kServerVersion};
}

}  // namespace kvorum::join
