#include "server/jobs/publisher.h"

#include <utility>

#include "base/log/log.h"

namespace kvorum::server {

Publisher::Publisher(const Config& config, ClusterId cluster, const Membership& membership,
                     Proposer& proposer, std::function<bool()> may_publish,
                     std::function<void()> on_caught_up)
    : config_(config),
      cluster_(cluster),
      membership_(membership),
      proposer_(proposer),
      may_publish_(std::move(may_publish)),
      on_caught_up_(std::move(on_caught_up)) {}

TimePoint Publisher::Step(TimePoint now) {
  uint64_t attempt = 0;
  {
    absl::MutexLock lock(&mutex_);
    if (state_ == State::kPublished && !membership_.cluster_version().empty()) {
      Set(State::kReady);
    }
    if (state_ == State::kReady || state_ == State::kStopped) return TimePoint::max();
    if (in_progress_ || caught_up_ || !may_publish_()) return now + kInterval;
    in_progress_ = true;
    attempt = ++attempts_;
  }
  PublishAttributes(attempt);
  return now + kInterval;
}

void Publisher::OnSnapshotInstalled() {
  absl::MutexLock lock(&mutex_);
  in_progress_ = false;
}

void Publisher::Set(State state) {
  state_ = state;
  changed_.SignalAll();
}

void Publisher::PublishAttributes(uint64_t attempt) {
  etcdserverpb::InternalRaftRequest request;
  auto* const set = request.mutable_cluster_member_attr_set();
  set->set_member_id(membership_.self().value());
  set->mutable_member_attributes()->set_name(config_.name);
  for (const std::string& url : config_.advertise_client_urls) {
    set->mutable_member_attributes()->add_client_urls(url);
  }
  proposer_.ProposeInternal(std::move(request), [this, attempt](Error error) {
    if (error == Error::kOk) return OnPublished();
    OnFailed(attempt, error);
  });
}

void Publisher::OnPublished() {
  {
    absl::MutexLock lock(&mutex_);
    if (std::exchange(caught_up_, true)) return;
  }
  LOG_INFO("published local member to cluster through raft",
           {"local-member-id", HexId(membership_.self())}, {"local-member-name", config_.name},
           {"local-member-client-urls", config_.advertise_client_urls},
           {"cluster-id", HexId(cluster_)}, {"publish-timeout", config_.request_timeout()});
  on_caught_up_();
  absl::MutexLock lock(&mutex_);
  if (state_ == State::kPublishing) Set(State::kPublished);
}

void Publisher::OnFailed(uint64_t attempt, Error error) {
  {
    absl::MutexLock lock(&mutex_);
    if (attempt != attempts_ || caught_up_) return;
    in_progress_ = false;
    // The member refuses most requests, but must serve snapshots of what may be the only copy.
    if (error == Error::kOutvoted && state_ == State::kPublishing) Set(State::kPublished);
  }
  if (error == Error::kStopped) return;
  LOG_WARN("failed to publish local member to cluster through raft",
           {"local-member-id", HexId(membership_.self())});
}

bool Publisher::WaitReady() {
  absl::MutexLock lock(&mutex_);
  while (state_ != State::kReady && state_ != State::kStopped) changed_.Wait(mutex_);
  return state_ == State::kReady;
}

bool Publisher::ready() const {
  absl::MutexLock lock(&mutex_);
  return state_ == State::kReady;
}

void Publisher::Stop() {
  absl::MutexLock lock(&mutex_);
  if (state_ != State::kReady) Set(State::kStopped);
}

}  // namespace kvorum::server
