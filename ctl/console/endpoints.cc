#include "ctl/console/endpoints.h"

#include <algorithm>

#include "ctl/console/limits.h"

namespace kvorum::ctl::console {

Endpoints::Endpoints(const Client& client, const Clock* clock)
    : client_(client), clock_(clock), options_(client.options()) {
  options_.max_response_bytes = MaxResponseBytes(options_);
  for (const std::string& endpoint : options_.service.endpoints) {
    const std::string url = client_.UrlOf(endpoint);
    if (entries_.emplace(url, Entry{.listed_at = TimePoint::max()}).second) given_.push_back(url);
  }
}

void Endpoints::Learn(const etcdserverpb::MemberListResponse& list) {
  const TimePoint now = clock_->Now();
  absl::MutexLock lock(&mutex_);
  for (const etcdserverpb::Member& member : list.members()) {
    for (const std::string& advertised : member.clienturls()) {
      const std::string url = client_.UrlOf(advertised);
      if (entries_.size() >= given_.size() + kMaxAdvertisedUrls && !entries_.contains(url))
        continue;
      TimePoint& listed_at = entries_[url].listed_at;
      listed_at = std::max(listed_at, now);
    }
  }
  std::erase_if(entries_,
                [now](const auto& entry) { return entry.second.listed_at < now - kUnlistedGrace; });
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
