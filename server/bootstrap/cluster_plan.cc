#include "server/bootstrap/cluster_plan.h"

#include <absl/strings/str_join.h>

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "base/log/log.h"
#include "base/strings.h"
#include "server/bootstrap/cluster_exists.h"
#include "server/bootstrap/join_advice.h"
#include "server/membership/etcd_releases.h"
#include "server/membership/initial_cluster.h"
#include "server/version.h"

namespace kvorum::server {
namespace {

constexpr Duration kResolveTimeout = std::chrono::seconds(30);
// The timeout per URL. It is short because members that are starting at the same time do not
// respond.
constexpr Duration kBootstrapTimeout = std::chrono::seconds(1);
constexpr Duration kJoinTimeout = std::chrono::seconds(10);

using Urls = std::vector<std::string>;

StatusOr<InitialCluster> ParseWithSelf(const Config& config) {
  StatusOr<InitialCluster> cluster = ParseInitialCluster(config.initial_cluster);
  if (!cluster.ok()) return WithContext(cluster.status(), "error setting up initial cluster");
  if (!cluster->contains(config.name)) {
    return absl::InvalidArgumentError(StrCat("couldn't find local name \"", config.name,
                                             "\" in the initial cluster configuration"));
  }
  return cluster;
}

// Returns the URLs of `all` that are not in `from`.
Urls Missing(const Urls& all, const Urls& from) {
  Urls missing;
  for (const std::string& url : all) {
    if (std::find(from.begin(), from.end(), url) == from.end()) missing.push_back(url);
  }
  return missing;
}

Status CheckAdvertised(const Config& config, const Urls& listed, const PlanDeps& deps) {
  Urls advertised = config.initial_advertise_peer_urls;
  std::sort(advertised.begin(), advertised.end());
  const Status same = CheckSameUrls(advertised, listed, UrlMatch::kAnyAddress, deps.resolve,
                                    *deps.clock, deps.clock->Now() + kResolveTimeout);
  if (same.ok()) return same;
  const std::string prefix = config.name + "=";
  const std::string own = StrCat(prefix, absl::StrJoin(advertised, "," + prefix));
  if (const Urls missing = Missing(listed, advertised); !missing.empty()) {
    return absl::InvalidArgumentError(
        StrCat("--initial-cluster has ", prefix, absl::StrJoin(missing, "," + prefix),
               " but missing from --initial-advertise-peer-urls=", absl::StrJoin(advertised, ","),
               " (", ToStd(same.message()), ")"));
  }
  if (const Urls missing = Missing(advertised, listed); !missing.empty()) {
    return absl::InvalidArgumentError(StrCat("--initial-advertise-peer-urls has ",
                                             absl::StrJoin(missing, ","),
                                             " but missing from --initial-cluster=", own));
  }
  return absl::InvalidArgumentError(StrCat("failed to resolve ", absl::StrJoin(advertised, ","),
                                           " to match --initial-cluster=", own, " (",
                                           ToStd(same.message()), ")"));
}

Urls UrlsOfOthers(const std::vector<MemberInfo>& members, const std::string& name) {
  Urls urls;
  for (const MemberInfo& member : members) {
    if (member.name == name) continue;
    urls.insert(urls.end(), member.peer_urls.begin(), member.peer_urls.end());
  }
  std::sort(urls.begin(), urls.end());
  return urls;
}

const MemberInfo* FindById(const std::vector<MemberInfo>& members, MemberId id) {
  const auto it = std::find_if(members.begin(), members.end(),
                               [&](const MemberInfo& member) { return member.id == id; });
  return it == members.end() ? nullptr : &*it;
}

// A member publishes its client URLs once it is running, so a member that has published had a WAL.
bool HasPublished(const Peers::Cluster& cluster, MemberId id) {
  const MemberInfo* const member = FindById(cluster.members, id);
  return member != nullptr && !member->client_urls.empty();
}

// Returns the error for a member that has no WAL although the cluster has seen it run.
Status DataIsGone(MemberId self) {
  return absl::FailedPreconditionError(
      StrCat("member ", HexId(self),
             " has already been bootstrapped, but its data directory is missing: check that its "
             "volumes are mounted. If the data is lost, remove the member from the cluster and add "
             "it again"));
}

Status Incompatible(std::string_view reason) {
  return absl::FailedPreconditionError(
      StrCat("incompatible with current running cluster", reason.empty() ? "" : ": ", reason));
}

// Fails if `member`, which has reported `versions`, cannot share a cluster with kvorum.
Status CheckMemberRelease(const MemberInfo& member, const peer::Versions& versions) {
  const std::optional<Release> server = ParseMajorMinor(versions.server);
  const std::optional<std::string> reason = server ? RefuseRelease(*server) : std::nullopt;
  if (!reason) return absl::OkStatus();
  return Incompatible(
      StrCat("member ", HexId(member.id), " runs an unsupported release. ", *reason));
}

// Fails if a running member has seen this member run: a member that has lost its data directory
// must not vote a second time under its old ID. Every peer is queried, because one that is behind
// may not know that the member has run.
//
// Also fails if another founder runs an unsupported release. server/versions/first_proposal_gate.h
// checks the releases of members that start later.
Status CheckRunningMembers(const ClusterPlan& plan, Peers* peers) {
  if (peers == nullptr) return absl::OkStatus();
  for (const MemberInfo& member : plan.members) {
    if (member.id == plan.self) continue;
    const StatusOr<Peers::Cluster> found =
        peers->QueryMembers(member.peer_urls, kBootstrapTimeout, Peers::Silence::kExpected);
    if (!found.ok()) continue;
    if (HasPublished(*found, plan.self)) return DataIsGone(plan.self);
    if (plan.joins) continue;  // CheckPeerReleases applies instead.
    const StatusOr<peer::Versions> versions =
        peers->QueryVersions(member.peer_urls, kBootstrapTimeout);
    if (versions.ok()) RETURN_IF_ERROR(CheckMemberRelease(member, *versions));
  }
  return absl::OkStatus();
}

StatusOr<ClusterPlan> PlanNew(const Config& config, const PlanDeps& deps) {
  if (config.cluster_exists) return FoundingRefused(config);
  ASSIGN_OR_RETURN(const InitialCluster cluster, ParseWithSelf(config));
  RETURN_IF_ERROR(CheckAdvertised(config, cluster.at(config.name), deps));
  ClusterPlan plan;
  ASSIGN_OR_RETURN(plan.members, MembersOf(cluster, config.initial_cluster_token));
  std::vector<MemberId> ids;
  for (const MemberInfo& member : plan.members) {
    ids.push_back(member.id);
    if (member.name == config.name) plan.self = member.id;
  }
  plan.cluster = ComputeClusterId(std::move(ids));
  RETURN_IF_ERROR(CheckRunningMembers(plan, deps.peers));
  return plan;
}

// Gives the ID of `member` to the one of `unpaired` that has the same URLs, and removes that one
// from the list. Returns NotFound with the last comparison's error if none has them.
Status TakeId(const MemberInfo& member, UrlMatch match, const PlanDeps& deps, TimePoint deadline,
              std::vector<MemberInfo*>* unpaired) {
  MemberInfo* found = nullptr;
  Status last;
  for (MemberInfo* mine : *unpaired) {
    last = CheckSameUrls(member.peer_urls, mine->peer_urls, match, deps.resolve, *deps.clock,
                         deadline);
    if (!last.ok()) continue;
    if (found != nullptr) {
      return absl::FailedPreconditionError(
          "the peer URLs of two members in --initial-cluster resolve to the same existing member");
    }
    found = mine;
  }
  if (found == nullptr) return absl::NotFoundError(last.message());
  found->id = member.id;
  found->is_learner = member.is_learner;
  std::erase(*unpaired, found);
  return absl::OkStatus();
}

// Fails unless some peer reports a cluster version, and kvorum can share a cluster with every
// member. The cluster version stands for the members that do not respond.
Status CheckPeerReleases(const ClusterPlan& plan, const Config& config, Peers& peers) {
  std::vector<Release> cluster_versions;
  bool all_known = true;
  for (const MemberInfo& member : plan.members) {
    if (member.id == plan.self) continue;
    const StatusOr<peer::Versions> theirs =
        peers.QueryVersions(member.peer_urls, config.request_timeout());
    if (!theirs.ok()) {
      LOG_WARN("failed to get version", {"remote-member-id", HexId(member.id)},
               {"error", theirs.status()});
      all_known = false;
      continue;
    }
    all_known = all_known && ParseMajorMinor(theirs->server).has_value();
    RETURN_IF_ERROR(CheckMemberRelease(member, *theirs));
    if (const std::optional<Release> version = ParseMajorMinor(theirs->cluster)) {
      cluster_versions.push_back(*version);
    } else {
      LOG_WARN("failed to parse cluster version of remote member",
               {"remote-member-id", HexId(member.id)},
               {"remote-member-cluster-version", theirs->cluster});
    }
  }
  for (const Release& version : cluster_versions) {
    // Any release has the minimum version until all its members have been reachable at once.
    if (version == ParseMajorMinor(kMinClusterVersion)) continue;
    if (all_known && version < ParseMajorMinor(kServerVersion)) continue;
    if (const std::optional<std::string> reason = RefuseRelease(version)) {
      return Incompatible(StrCat("the cluster version is ", version.minor_text(), ". ", *reason));
    }
  }
  return cluster_versions.empty() ? Incompatible("") : absl::OkStatus();
}

// Returns `error`, followed by the way to join a cluster that has the members `existing`.
Status WithJoinAdvice(const Status& error, const Config& config, const InitialCluster& listed,
                      const std::vector<MemberInfo>& existing, const PlanDeps& deps) {
  const std::string advice = JoinAdvice(config, listed, existing, deps);
  return {error.code(), StrCat(ToStd(error.message()), "; ", advice)};
}

// Returns the error for an --initial-cluster that is invalid or lacks this member.
Status ExplainUnlisted(const Status& error, const Config& config, const PlanDeps& deps) {
  const StatusOr<InitialCluster> listed = ParseInitialCluster(config.initial_cluster);
  if (!listed.ok() || deps.peers == nullptr) return error;
  for (const auto& [name, urls] : *listed) {
    const StatusOr<Peers::Cluster> found =
        deps.peers->QueryMembers(urls, kBootstrapTimeout, Peers::Silence::kExpected);
    if (found.ok()) return WithJoinAdvice(error, config, *listed, found->members, deps);
  }
  return error;
}

StatusOr<ClusterPlan> PlanJoin(const Config& config, const PlanDeps& deps) {
  const StatusOr<InitialCluster> cluster = ParseWithSelf(config);
  if (!cluster.ok()) return ExplainUnlisted(cluster.status(), config, deps);
  ClusterPlan plan;
  plan.joins = true;
  ASSIGN_OR_RETURN(plan.members, MembersOf(*cluster, config.initial_cluster_token));
  const Urls urls = UrlsOfOthers(plan.members, config.name);
  StatusOr<Peers::Cluster> existing =
      absl::UnavailableError("--initial-cluster lists no other member");
  if (deps.peers != nullptr && !urls.empty()) {
    existing = deps.peers->QueryMembers(urls, kJoinTimeout, Peers::Silence::kLogged);
  }
  if (!existing.ok()) {
    return absl::UnavailableError(
        "cannot fetch cluster info from peer urls: could not retrieve cluster information from the "
        "given URLs. Start the other members, or see docs/restore.md if none of them has data");
  }
  if (const Status paired = AssignExistingIds(existing->members, deps, &plan.members);
      !paired.ok()) {
    return WithJoinAdvice(WithContext(paired, "error validating peerURLs"), config, *cluster,
                          existing->members, deps);
  }
  plan.cluster = existing->id;
  for (const MemberInfo& member : plan.members) {
    if (member.name == config.name) plan.self = member.id;
  }
  if (HasPublished(*existing, plan.self)) return DataIsGone(plan.self);
  RETURN_IF_ERROR(CheckRunningMembers(plan, deps.peers));
  std::sort(plan.members.begin(), plan.members.end(),
            [](const MemberInfo& a, const MemberInfo& b) { return a.id < b.id; });
  RETURN_IF_ERROR(CheckPeerReleases(plan, config, *deps.peers));
  const auto learners = std::count_if(existing->members.begin(), existing->members.end(),
                                      [](const MemberInfo& member) { return member.is_learner; });
  if (learners > config.max_learners) {
    return absl::FailedPreconditionError("membership: too many learner members in cluster");
  }
  return plan;
}

}  // namespace

Status AssignExistingIds(std::vector<MemberInfo> existing, const PlanDeps& deps,
                         std::vector<MemberInfo>* ours) {
  if (existing.size() != ours->size()) {
    return absl::FailedPreconditionError("member count is unequal");
  }
  const TimePoint deadline = deps.clock->Now() + kResolveTimeout;
  std::vector<MemberInfo*> unpaired;
  for (MemberInfo& mine : *ours) unpaired.push_back(&mine);
  // Closer matches are paired first, because the names of two members can share an address.
  for (const UrlMatch match : {UrlMatch::kSameText, UrlMatch::kWithoutLookup,
                               UrlMatch::kFirstAddress, UrlMatch::kAnyAddress}) {
    for (const MemberInfo& member : std::exchange(existing, {})) {
      const Status status = TakeId(member, match, deps, deadline, &unpaired);
      if (status.ok()) continue;
      if (!absl::IsNotFound(status)) return status;
      if (match == UrlMatch::kAnyAddress) {
        return absl::FailedPreconditionError(
            StrCat("PeerURLs: no match found for existing member (", HexId(member.id), ", [",
                   absl::StrJoin(member.peer_urls, " "), "]), last resolver error (",
                   ToStd(status.message()), ")"));
      }
      existing.push_back(member);
    }
  }
  return absl::OkStatus();
}

Status CheckInitialCluster(const Config& config) {
  ASSIGN_OR_RETURN(const InitialCluster cluster, ParseWithSelf(config));
  if (config.initial_cluster_state != "existing") {
    bool needs_dns = false;
    // This returns the name itself, because a failed lookup would be retried.
    const Resolve no_lookup = [&needs_dns](const std::string& host) {
      needs_dns = true;
      return Urls{host};
    };
    const Status same = CheckAdvertised(config, cluster.at(config.name),
                                        {.clock = &SystemClock(), .resolve = no_lookup});
    if (!needs_dns) RETURN_IF_ERROR(same);
    if (!same.ok()) {
      LOG_WARN(
          "the advertised peer URLs differ from --initial-cluster, and must resolve to the same "
          "addresses",
          {"initial-advertise-peer-urls", config.initial_advertise_peer_urls},
          {"initial-cluster", config.initial_cluster});
    }
  }
  return MembersOf(cluster, config.initial_cluster_token).status();
}

StatusOr<ClusterPlan> PlanCluster(const Config& config, const PlanDeps& deps) {
  return config.initial_cluster_state == "existing" ? PlanJoin(config, deps)
                                                    : PlanNew(config, deps);
}

}  // namespace kvorum::server
