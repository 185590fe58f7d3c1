#pragma once
// Endpoints holds the only addresses that the proxy dials: the user's endpoints, and the client
// URLs in the member lists that the cluster has returned. It keeps one connection to each.
//
// From this host, an advertised URL such as localhost can lead to another cluster. It is therefore
// unverified until it has responded with this cluster's ID. The user's endpoints are verified.
//
// Thread-safe.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/clock.h"
#include "base/status.h"
#include "cmd/kvorumctl/client/client.h"
#include "cmd/kvorumctl/client/cluster_check.h"
#include "proto/rpc.pb.h"

namespace kvorum::ctl::console {

class Endpoints {
 public:
  static constexpr size_t kMaxAdvertisedUrls = 128;
  // A URL that a member list lacks is dropped only if no list has had it for this long, because a
  // lagging member returns an outdated list.
  static constexpr Duration kUnlistedGrace = std::chrono::minutes(1);

  // The arguments must outlive this object.
  explicit Endpoints(const Client& client, const Clock* clock = &SystemClock());

  // Returns the user's endpoints as URLs, in their order and without duplicates.
  const std::vector<std::string>& given() const { return given_; }

  // Connects to the user's endpoint if there is only one, because it may be a load balancer
  // (cmd/kvorumctl/client/balancer.h). Blocks for at most the dial timeout.
  void SelectBackend();
  // Records the cluster ID and the client URLs of a verified endpoint's member list.
  void Learn(const etcdserverpb::MemberListResponse& list);
  // Records the header of a response from `connection`. Returns true if its endpoint is verified.
  bool Verify(const Connection& connection, const etcdserverpb::ResponseHeader& header);
  // Returns the URLs of the verified endpoints, beginning with given().
  std::vector<std::string> Verified();
  // Returns the check that `url` must pass, without a deadline, or nullopt for a user's endpoint.
  std::optional<ClusterCheck> CheckFor(const std::string& url);

  // Returns the connection for any spelling of a known URL, and PermissionDenied for other URLs.
  // It is dialed when it is first used, and its endpoint() is the result of Client::UrlOf.
  StatusOr<std::shared_ptr<Connection>> Find(const std::string& url);

 private:
  struct Entry {
    TimePoint listed_at;      // TimePoint::max() for the user's endpoints.
    bool in_cluster = false;  // The advertised URL's latest response had this cluster's ID.
    bool is_learner = false;  // A learner advertises the URL.
    std::shared_ptr<Connection> connection;
  };

  const Client& client_;
  const Clock* const clock_;
  ClientOptions options_;
  std::vector<std::string> given_;
  absl::Mutex mutex_;
  uint64_t cluster_id_ ABSL_GUARDED_BY(mutex_) = 0;
  std::map<std::string, Entry> entries_ ABSL_GUARDED_BY(mutex_);  // By URL.
};

}  // namespace kvorum::ctl::console
