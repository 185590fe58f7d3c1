#include "server/discovery/join_cluster.h"

#include <absl/strings/ascii.h>
#include <absl/strings/str_join.h>

#include <algorithm>
#include <filesystem>
#include <utility>
#include <vector>

#include "base/backoff.h"
#include "base/log/log.h"
#include "base/parse_number.h"
#include "base/strings.h"
#include "server/member.h"
#include "server/membership/initial_cluster.h"

namespace kvorum::server::discovery {
namespace {

constexpr BackoffPolicy kDiscoveryBackoff = {.min = std::chrono::seconds(2),
                                             .max = std::chrono::seconds(256)};

// Normalizes the key as Go's path.Join does, because a token may contain or end with slashes.
std::string KeyOf(const std::string& token, std::string_view rest) {
  const std::string key = StrCat("/_etcd/registry/", token, "/", rest);
  return std::filesystem::path(key).lexically_normal().string();
}

std::string Trimmed(const std::string& text) {
  return std::string(absl::StripAsciiWhitespace(text));
}

// The registered members, in order of registration.
class Members {
 public:
  Members(std::string prefix, size_t size) : prefix_(std::move(prefix)), size_(size) {}

  void Add(const RegistryRow& row) {
    const std::string key = Trimmed(row.key);
    const std::string peers = Trimmed(row.value);
    const std::string_view fault = FaultOf(key, peers);
    if (!fault.empty()) {
      LOG_WARN(fault, {"memberKey", key}, {"memberInfo", peers});
      return;
    }
    LOG_INFO("found peer from discovery service", {"memberKey", key}, {"memberInfo", peers});
    const auto is_later = [](const RegistryRow& a, const RegistryRow& b) {
      return a.create_revision < b.create_revision;
    };
    const RegistryRow member{key, peers, row.create_revision};
    rows_.insert(std::upper_bound(rows_.begin(), rows_.end(), member, is_later), member);
  }

  size_t size() const { return size_; }
  size_t found() const { return rows_.size(); }
  bool complete() const { return rows_.size() >= size_; }
  // Returns true if the cluster is complete without the member that has this key.
  bool IsFullFor(const std::string& key) const {
    return complete() && std::none_of(rows_.begin(), rows_.begin() + static_cast<ptrdiff_t>(size_),
                                      [&](const RegistryRow& row) { return row.key == key; });
  }

  // REQUIRES: complete().
  StatusOr<std::string> Text() const {
    std::vector<std::string> peers;
    for (size_t i = 0; i < size_; ++i) peers.push_back(rows_[i].value);
    std::string text = absl::StrJoin(peers, ",");
    if (!ParseInitialCluster(text).ok()) {
      return absl::InvalidArgumentError("discovery: invalid peer URL");
    }
    return text;
  }

 private:
  std::string_view FaultOf(const std::string& key, const std::string& peers) const {
    if (!key.starts_with(prefix_)) return "invalid peer registry key";
    if (peers.find('=') == std::string::npos) {
      return "invalid peer info returned from discovery service";
    }
    const bool known = std::any_of(rows_.begin(), rows_.end(),
                                   [&](const RegistryRow& row) { return row.key == key; });
    return known ? "found duplicate peer from discovery service" : "";
  }

  std::string prefix_;
  size_t size_;
  std::vector<RegistryRow> rows_;  // Sorted by create_revision.
};

class Join {
 public:
  Join(Registry& registry, const Joiner& joiner, const std::function<void(Duration)>& sleep)
      : registry_(registry),
        sleep_(sleep),
        size_key_(KeyOf(joiner.token, "_config/size")),
        members_prefix_(KeyOf(joiner.token, "members")),
        own_key_(KeyOf(joiner.token, "members/" + HexId(joiner.id))),
        own_peers_(joiner.peers) {}

  StatusOr<std::string> Run() {
    // Check first, so that this member does not register with a cluster that is already full.
    RETURN_IF_ERROR(FindMembers().status());
    RETURN_IF_ERROR(Persist("register member itself", [this] { return Register(); }));
    for (;;) {
      ASSIGN_OR_RETURN(Members members, FindMembers());
      const Status waited = Wait(&members);
      if (waited.ok()) return members.Text();
      // Members may register while the watch is down, so the next iteration lists them again.
      if (!absl::IsUnavailable(waited)) return waited;
      LOG_WARN("lost the connection to the discovery service while waiting for peers",
               {"error", waited});
      BackOff("watch for peers", kDiscoveryBackoff.min);
    }
  }

 private:
  // Retries `step` with backoff for as long as it returns Unavailable.
  template <typename Step>
  auto Persist(std::string_view name, Step step) -> decltype(step()) {
    for (Backoff backoff;;) {
      auto outcome = step();
      if (!absl::IsUnavailable(StatusOf(outcome))) return outcome;
      BackOff(name, backoff.Next(kDiscoveryBackoff));
    }
  }
  static const Status& StatusOf(const Status& status) { return status; }
  template <typename T>
  static const Status& StatusOf(const StatusOr<T>& outcome) {
    return outcome.status();
  }

  void BackOff(std::string_view step, Duration pause) {
    LOG_WARN("retry connecting to discovery service", {"reason", step}, {"backoff", pause});
    sleep_(pause);
  }

  StatusOr<size_t> FindSize() {
    const StatusOr<Registry::Listing> found = registry_.Get(size_key_);
    if (!found.ok()) {
      LOG_WARN("failed to get cluster size from discovery service", {"clusterSizeKey", size_key_},
               {"error", found.status()});
      return found.status();
    }
    if (found->rows.empty()) return absl::NotFoundError("discovery: size key not found");
    const int size = ParseNumber<int>(found->rows[0].value).value_or(0);
    if (size <= 0) return absl::InvalidArgumentError("discovery: size key is bad");
    return static_cast<size_t>(size);
  }

  StatusOr<Members> FindMembers() {
    return Persist("cluster status check", [this] { return TryFindMembers(); });
  }

  StatusOr<Members> TryFindMembers() {
    ASSIGN_OR_RETURN(const size_t size, FindSize());
    const StatusOr<Registry::Listing> found = registry_.List(members_prefix_);
    if (!found.ok()) {
      LOG_WARN("failed to get cluster members from discovery service",
               {"membersKeyPrefix", members_prefix_}, {"error", found.status()});
      return found.status();
    }
    Members members(members_prefix_, size);
    for (const RegistryRow& row : found->rows) members.Add(row);
    revision_ = found->revision;
    if (members.IsFullFor(own_key_)) {
      return absl::ResourceExhaustedError("discovery: cluster is full");
    }
    return members;
  }

  Status Register() {
    const Status status = registry_.Put(own_key_, own_peers_);
    if (status.ok()) {
      LOG_INFO("register member itself successfully", {"memberKey", own_key_},
               {"memberInfo", own_peers_});
    } else {
      LOG_WARN("failed to register members itself to the discovery service",
               {"memberKey", own_key_}, {"error", status});
    }
    return status;
  }

  Status Wait(Members* members) {
    if (!members->complete()) {
      LOG_INFO("waiting for peers from discovery service", {"clusterSize", members->size()},
               {"found-peers", members->found()});
      RETURN_IF_ERROR(
          registry_.Watch(members_prefix_, revision_ + 1, [members](const RegistryRow& row) {
            members->Add(row);
            return !members->complete();
          }));
    }
    LOG_INFO("found all needed peers from discovery service", {"clusterSize", members->size()},
             {"found-peers", members->found()});
    return absl::OkStatus();
  }

  Registry& registry_;
  const std::function<void(Duration)>& sleep_;
  const std::string size_key_;
  const std::string members_prefix_;
  const std::string own_key_;
  const std::string own_peers_;
  int64_t revision_ = 0;  // The revision of the latest member listing.
};

}  // namespace

StatusOr<std::string> JoinCluster(Registry& registry, const Joiner& joiner,
                                  const std::function<void(Duration)>& sleep) {
  return Join(registry, joiner, sleep).Run();
}

}  // namespace kvorum::server::discovery
