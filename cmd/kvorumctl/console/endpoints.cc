#include "cmd/kvorumctl/console/endpoints.h"

#include <algorithm>
#include <utility>

#include "cmd/kvorumctl/client/balancer.h"
#include "cmd/kvorumctl/console/limits.h"

namespace kvorum::ctl::console {

Endpoints::Endpoints(const Client& client, const Clock* clock)
    : client_(client), clock_(clock), options_(client.options()) {
  options_.max_response_bytes = MaxResponseBytes(options_);
  for (const std::string& endpoint : options_.service.endpoints) {
    const std::string url = client_.UrlOf(endpoint);
    if (entries_.emplace(url, Entry{.listed_at = TimePoint::max()}).second) given_.push_back(url);
  }
}

void Endpoints::SelectBackend() {
  if (given_.size() != 1) return;
  std::shared_ptr<Connection> connection = ConnectToBestBackend(given_.front(), options_);
  absl::MutexLock lock(&mutex_);
  entries_.at(given_.front()).connection = std::move(connection);
}

void Endpoints::Learn(const etcdserverpb::MemberListResponse& list) {
  const TimePoint now = clock_->Now();
  absl::MutexLock lock(&mutex_);
  cluster_id_ = list.header().cluster_id();
  for (const etcdserverpb::Member& member : list.members()) {
    for (const std::string& advertised : member.clienturls()) {
      const std::string url = client_.UrlOf(advertised);
      if (entries_.size() >= given_.size() + kMaxAdvertisedUrls && !entries_.contains(url))
        continue;
      Entry& entry = entries_[url];
      entry.listed_at = std::max(entry.listed_at, now);
      entry.is_learner = member.islearner();
    }
  }
  std::erase_if(entries_,
                [now](const auto& entry) { return entry.second.listed_at < now - kUnlistedGrace; });
}

bool Endpoints::Verify(const Connection& connection, const etcdserverpb::ResponseHeader& header) {
  if (std::ranges::count(given_, connection.endpoint()) > 0) return true;
  absl::MutexLock lock(&mutex_);
  const auto found = entries_.find(connection.endpoint());
  if (found == entries_.end()) return false;
  found->second.in_cluster = header.cluster_id() == cluster_id_;
  return found->second.in_cluster;
}

std::vector<std::string> Endpoints::Verified() {
  std::vector<std::string> urls = given_;
  absl::MutexLock lock(&mutex_);
  for (const auto& [url, entry] : entries_) {
    if (entry.in_cluster) urls.push_back(url);
  }
  return urls;
}

std::optional<ClusterCheck> Endpoints::CheckFor(const std::string& url) {
  if (std::ranges::count(given_, url) > 0) return std::nullopt;
  absl::MutexLock lock(&mutex_);
  const auto found = entries_.find(url);
  return ClusterCheck{.cluster = ClusterId(cluster_id_),
                      .expects_learner = found != entries_.end() && found->second.is_learner};
}

StatusOr<std::shared_ptr<Connection>> Endpoints::Find(const std::string& url) {
  absl::MutexLock lock(&mutex_);
  const auto found = entries_.find(client_.UrlOf(url));
  if (found == entries_.end()) {
    return absl::PermissionDeniedError(
        "the endpoint is neither in --endpoints nor in the cluster's member list");
  }
  std::shared_ptr<Connection>& connection = found->second.connection;
  // An error may be temporary, as when a TLS file is being replaced.
  if (connection == nullptr || !connection->error().ok()) {
    connection = std::make_shared<Connection>(found->first, options_);
  }
  return connection;
}

}  // namespace kvorum::ctl::console
