#pragma once
// A simulated network for members in one process. Messages are queued until the test delivers them,
// in the order sent. Members can be partitioned, alone or in groups, and reconnected. Peer requests
// get their responses at the next delivery.

#include <algorithm>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "server/peer/peers.h"
#include "server/peer/responses.h"

namespace kvorum::server {

class TestNetwork {
 public:
  explicit TestNetwork(const Clock& clock) : clock_(clock) {}

  // Returns the peer transport for the member that listens at `urls`.
  std::unique_ptr<Peers> NewPeers(std::vector<std::string> urls) {
    return std::make_unique<Link>(this, std::move(urls));
  }
  // Delivers everything sent so far. Returns false if nothing was queued.
  bool Deliver() {
    const std::deque<std::function<void()>> now = std::exchange(queue_, {});
    for (const auto& work : now) work();
    return !now.empty();
  }
  // Delivers `message` as if its sender had sent it. The sender need not be running.
  void Inject(const raft::Message& message) { links_.at(message.to)->handler_->Receive(message); }
  // Returns the longest time that a member would have waited for the member list from one URL.
  Duration longest_wait() const { return longest_wait_; }
  // If true, requests from a starting member get no response.
  bool silent = false;
  // These members respond to a digest request as etcd does.
  std::set<MemberId> without_digest;
  // These members respond to a request for a report as etcd does.
  std::set<MemberId> without_reports;
  // These members still appear connected, but no message or request reaches or leaves them.
  std::set<MemberId> frozen;
  // The server versions that members report instead of their own, by peer URL.
  std::map<std::string, std::string> releases;
  // For DialSelf, each of these URLs leads to the member that listens at the mapped one.
  std::map<std::string, std::string> aliases;
  // Called for each message sent. Returning true drops the message.
  std::function<bool(const raft::Message&)> lose = [](const raft::Message&) { return false; };
  // Notifies member `at` that the process of member `ended` has exited.
  void ReportEnded(MemberId at, MemberId ended) { links_.at(at)->handler_->OnProcessEnded(ended); }
  // Notifies member `at` that a peer has reported its removal.
  void ReportRemoved(MemberId at) { links_.at(at)->handler_->OnRemovedFromCluster(); }
  void Cut(MemberId id) { cut_.insert(id); }
  void Heal(MemberId id) {
    cut_.erase(id);
    up_since_[id] = clock_.Now();
  }
  // Partitions `side` from all other members, replacing any earlier partition. An empty set heals
  // the partition.
  void Split(std::set<MemberId> side) {
    side_ = std::move(side);
    for (auto& [id, since] : up_since_) since = clock_.Now();
  }

 private:
  class Link final : public Peers {
   public:
    Link(TestNetwork* network, Urls urls) : network_(*network), urls_(std::move(urls)) {}
    ~Link() override { Stop(); }

    StatusOr<Cluster> QueryMembers(const Urls& urls, Duration timeout, Silence) override {
      if (network_.silent) return absl::UnavailableError("nobody answers");
      network_.longest_wait_ = std::max(network_.longest_wait_, timeout);
      for (const std::string& url : urls) {
        const Link* const other = network_.Find({url});
        if (other == nullptr) continue;
        std::vector<MemberInfo> members = other->handler_->Members();
        if (!members.empty()) return Cluster{.id = other->cluster_, .members = std::move(members)};
      }
      return absl::UnavailableError("nobody there");
    }
    StatusOr<peer::Versions> QueryVersions(const Urls& urls, Duration) override {
      const Link* const other = network_.Find(urls);
      if (other == nullptr) return absl::UnavailableError("nobody there");
      return other->ReportedVersions();
    }
    peer::Versions ReportedVersions() const {
      peer::Versions versions = handler_->GetVersions();
      const auto release = network_.releases.find(urls_.front());
      if (release != network_.releases.end()) versions.server = release->second;
      return versions;
    }
    peer::Response<peer::HashKvResult> QueryHashKv(const Urls& urls, Revision revision,
                                                   Duration) override {
      const Link* const other = network_.Find(urls);
      peer::Response<peer::HashKvResult> result{.error = Error::kTimeout, .value = {}};
      if (other == nullptr || network_.Lost(self_, other->self_)) return result;
      other->handler_->HashKv(revision, [&result](const auto& response) { result = response; });
      return result;
    }
    Status Open(MemberId self, ClusterId cluster) override {
      self_ = self;
      cluster_ = cluster;
      return absl::OkStatus();
    }
    void Start(peer::Handler* handler) override {
      handler_ = handler;
      network_.links_[self_] = this;
      network_.up_since_[self_] = network_.clock_.Now();
    }
    void Stop() override {
      const auto it = network_.links_.find(self_);
      if (it != network_.links_.end() && it->second == this) network_.links_.erase(it);
      handler_ = nullptr;
      *stopped_ = true;
    }
    void AddPeer(MemberId id, const Urls&) override { peers_.insert(id); }
    void UpdatePeer(MemberId, const Urls&) override {}
    void RemovePeer(MemberId id) override { peers_.erase(id); }

    void Send(std::vector<raft::Message> messages) override {
      for (raft::Message& message : messages) {
        if (!peers_.contains(message.to) || network_.lose(message)) continue;
        network_.queue_.push_back([&network = network_, from = self_, message] {
          const auto to = network.links_.find(message.to);
          const bool lost = to == network.links_.end() || network.Lost(from, message.to);
          if (!lost && to->second->handler_->IsRemoved(from)) {
            // Notifies the member of its removal, as its peers would over HTTP.
            if (network.links_.contains(from)) {
              network.links_[from]->handler_->OnRemovedFromCluster();
            }
          } else if (!lost) {
            to->second->handler_->Receive(message);
          } else if (network.links_.contains(from)) {
            network.links_[from]->handler_->OnUnreachable(message.to);
          }
        });
      }
    }
    void SendSnapshot(raft::Message message,
                      std::unique_ptr<peer::SnapshotSource> source) override {
      std::shared_ptr<peer::SnapshotSource> shared = std::move(source);
      network_.queue_.push_back([&network = network_, from = self_, message, shared] {
        const bool ok = network.Carry(from, message, *shared);
        if (network.links_.contains(from)) {
          network.links_[from]->handler_->OnSnapshotSent(message.to, ok);
        }
      });
    }
    std::optional<TimePoint> ActiveSince(MemberId id) const override {
      if (!network_.links_.contains(id) || network_.Apart(self_, id)) return std::nullopt;
      return std::max(network_.up_since_.at(id), network_.up_since_.at(self_));
    }

    void Fetch(const Urls& urls, peer::Topic topic, Duration, Fetched done) override {
      Query(urls, [topic, done, stopped = stopped_](const Link* other) {
        if (*stopped) return;  // The requester no longer exists.
        if (other == nullptr) return done(absl::UnavailableError("nobody there"));
        if (topic == peer::Topic::kReport &&
            other->network_.without_reports.contains(other->self_)) {
          return done(absl::UnimplementedError("404"));
        }
        done(topic == peer::Topic::kVersion ? peer::VersionsJson(other->ReportedVersions())
                                            : peer::EncodeTopic(topic, *other->handler_));
      });
    }
    void DialSelf(const std::string& url, const std::function<void(Status)>& done) override {
      const auto alias = network_.aliases.find(url);
      Query({alias == network_.aliases.end() ? url : alias->second},
            [this, done, stopped = stopped_](const Link* other) {
              if (*stopped) return;  // The requester no longer exists.
              done(other == this ? absl::OkStatus() : absl::UnavailableError("not this member"));
            });
    }
    void PromoteMember(const Urls& urls, MemberId id, const std::string& token,
                       peer::Completion<std::vector<MemberInfo>> done) override {
      Query(urls, [done, id, token](const Link* other) {
        if (other == nullptr) return done({.error = Error::kNoLeader, .value = {}});
        other->handler_->PromoteMember(id, token, done);
      });
    }
    void HashKv(const Urls& urls, Revision revision,
                peer::Completion<peer::HashKvResult> done) override {
      Query(urls, [done, revision](const Link* other) {
        if (other == nullptr) return done({.error = Error::kNoLeader, .value = {}});
        other->handler_->HashKv(revision, done);
      });
    }
    void QueryDigest(const Urls& urls, peer::Completion<peer::DigestReport> done) override {
      Query(urls, [done, &network = network_, stopped = stopped_](const Link* other) {
        if (*stopped) return;  // The requester no longer exists.
        if (other == nullptr) return done({.error = Error::kNoLeader, .value = {}});
        if (network.without_digest.contains(other->self_)) {
          return done({.error = Error::kUnimplemented, .value = {}});
        }
        done({.value = other->handler_->GetDigest()});
      });
    }
    void RenewLease(const Urls& urls, LeaseId id, Duration,
                    peer::Completion<int64_t> done) override {
      Query(urls, [done, id](const Link* other) {
        if (other == nullptr) return done({.error = Error::kNoLeader});
        other->handler_->RenewLease(id, done);
      });
    }
    void LeaseTimeToLive(const Urls& urls, LeaseId id, bool keys, Duration,
                         peer::Completion<peer::LeaseTtl> done) override {
      Query(urls, [done, id, keys](const Link* other) {
        if (other == nullptr) return done({.error = Error::kNoLeader, .value = {}});
        other->handler_->LeaseTimeToLive(id, keys, done);
      });
    }

   private:
    friend class TestNetwork;

    void Query(const Urls& urls, const std::function<void(const Link*)>& ask) {
      network_.queue_.push_back([&network = network_, urls, from = self_, ask] {
        const Link* const other = network.Find(urls);
        const bool lost = other != nullptr && network.Lost(from, other->self_);
        ask(lost ? nullptr : other);
      });
    }

    TestNetwork& network_;
    const Urls urls_;
    MemberId self_;
    ClusterId cluster_;
    peer::Handler* handler_ = nullptr;
    std::set<MemberId> peers_;
    const std::shared_ptr<bool> stopped_ = std::make_shared<bool>(false);
  };

  const Link* Find(const std::vector<std::string>& urls) const {
    for (const auto& [id, link] : links_) {
      for (const std::string& url : urls) {
        if (std::find(link->urls_.begin(), link->urls_.end(), url) != link->urls_.end()) {
          return link;
        }
      }
    }
    return nullptr;
  }

  bool Lost(MemberId from, MemberId to) const {
    return Apart(from, to) || frozen.contains(from) || frozen.contains(to);
  }
  bool Apart(MemberId from, MemberId to) const {
    return cut_.contains(from) || cut_.contains(to) || side_.contains(from) != side_.contains(to);
  }

  // Transfers a snapshot. Returns false if it did not arrive.
  bool Carry(MemberId from, const raft::Message& message, peer::SnapshotSource& source) {
    const auto to = links_.find(message.to);
    if (to == links_.end() || Lost(from, message.to)) return false;
    auto receiver = to->second->handler_->BeginSnapshot(message);
    if (!receiver.ok() || !source.Open().ok()) return false;
    for (;;) {
      const StatusOr<std::string> chunk = source.Read(100000);
      if (!chunk.ok()) return false;
      if (chunk->empty()) break;
      if (!(*receiver)->Write(*chunk).ok()) return false;
    }
    return (*receiver)->Commit().ok() && to->second->handler_->Receive(message);
  }

  const Clock& clock_;
  Duration longest_wait_ = Duration::zero();
  std::map<MemberId, Link*> links_;  // The links of running members.
  std::set<MemberId> cut_;
  std::set<MemberId> side_;
  std::deque<std::function<void()>> queue_;
  std::map<MemberId, TimePoint> up_since_;  // When the member started or last reconnected.
};

}  // namespace kvorum::server
