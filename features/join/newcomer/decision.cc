#include "features/join/newcomer/decision.h"

#include <absl/strings/str_join.h>

#include <algorithm>
#include <functional>
#include <map>
#include <optional>
#include <utility>

#include "base/strings.h"
#include "features/join/newcomer/cluster_match.h"
#include "features/join/newcomer/id_check.h"
#include "features/join/protocol/members.h"

namespace kvorum::join {
namespace {

using Kind = Decision::Kind;

struct Respondent {
  std::string url;
  const Response* response;

  const State& state() const { return response->sender; }
  bool runs_auto_join() const { return state().id != MemberId(0); }
  bool leads() const { return runs_auto_join() && state().leader == state().id; }
};

Decision WaitFor(Reason reason, std::string detail) {
  return {.reason = reason, .detail = std::move(detail)};
}

// Returns the state of the leader, or else the one that lists the most members.
const State& BestInformed(const std::vector<Respondent>& peers) {
  return std::ranges::max(peers, {},
                          [](const Respondent& peer) {
                            return std::pair(peer.leads(), peer.state().members.size());
                          })
      .state();
}

constexpr std::string_view kOriginSeparator = " with the data of ";

class Decider {
 public:
  explicit Decider(const View& view) : view_(view), self_(view.self) {
    for (const auto& [url, response] : view.responses) {
      if (!response.ok()) continue;
      const Respondent& peer = all_.emplace_back(Respondent{.url = url, .response = &*response});
      if (peer.state().has_data && peer.state().cluster != ClusterId(0)) {
        clusters_[peer.state().cluster].push_back(peer);
      }
    }
    if (self_.size != 0) IgnoreOtherClusters();
  }

  Decision Run() const {
    if (const std::optional<Decision> removal = CheckRemoval()) return *removal;
    if (const std::optional<Decision> conflict = CheckId()) return *conflict;
    if (self_.phase == Phase::kPrepared) return Prepared();
    if (clusters_.size() > 1) return DifferentClusters();
    if (clusters_.size() == 1) return Join(clusters_.begin()->first, clusters_.begin()->second);
    if (self_.phase == Phase::kDamaged) {
      return WaitFor(Reason::kNoLeader, "no running member of the cluster has responded");
    }
    for (const Respondent& peer : all_) {
      if (!peer.state().has_data) continue;
      return WaitFor(Reason::kPeerHasData,
                     StrCat(peer.url, " has data, but its files are damaged"));
    }
    return Found();
  }

 private:
  // ---- Helpers ----

  // The addresses of disposable hosts pass to other clusters, while lists and peers still name
  // them. A newcomer does not prefer the cluster that it saw first, which may have been given up.
  void IgnoreOtherClusters() {
    const auto keep_only = [this](const auto& is_kept) {
      if (std::ranges::any_of(clusters_, is_kept)) std::erase_if(clusters_, std::not_fn(is_kept));
    };
    if (self_.phase != Phase::kEmpty) {
      keep_only([this](const auto& cluster) { return cluster.first == view_.known_cluster; });
    }
    keep_only([](const auto& cluster) {
      return std::ranges::any_of(cluster.second,
                                 [](const Respondent& peer) { return peer.response->same_token; });
    });
  }

  const Response* ResponseOf(const std::vector<std::string>& urls) const {
    return FirstResponse(view_.responses, urls);
  }

  Decision Unreachable(const std::string& url, std::string_view role) const {
    const auto found = view_.responses.find(url);
    const std::string cause = found == view_.responses.end()
                                  ? "it leads to this member"
                                  : std::string(found->second.status().message());
    return WaitFor(Reason::kPeerUnreachable,
                   StrCat(url, ", ", role, ", has not responded: ", cause));
  }

  // Waits for a peer that may hold data of which this survey has seen nothing.
  std::optional<Decision> WaitForOthers() const {
    for (const std::string& url : view_.others) {
      const auto found = view_.responses.find(url);
      if (found == view_.responses.end() || found->second.ok()) continue;
      return Unreachable(url, "which belonged to a cluster");
    }
    return std::nullopt;
  }

  std::optional<Decision> WaitForListed() const {
    for (const auto& [name, urls] : view_.list) {
      if (name != self_.name && ResponseOf(urls) == nullptr) {
        return Unreachable(urls.front(), "a listed member");
      }
    }
    return std::nullopt;
  }

  // Gives up the ID if any peer, or the member's own WAL, has evidence against it.
  std::optional<Decision> CheckId() const {
    std::optional<std::string> conflict = FindIdConflict(view_, self_.members);
    for (const Respondent& peer : all_) {
      if (!conflict) conflict = FindIdConflict(view_, peer.state().members);
    }
    if (!conflict) return std::nullopt;
    return Decision{.kind = Kind::kNewId, .detail = StrCat("the ID ", *conflict)};
  }

  // Returns `use`, which starts Raft with an empty log, once enough of `members` have responded to
  // make the result of CheckId conclusive.
  Decision IfWitnessed(const std::vector<server::MemberInfo>& members, const Decision& use) const {
    std::vector<std::string> missing;
    for (const server::MemberInfo& member : MissingWitnesses(view_, members)) {
      const Response* const response = ResponseOf(member.peer_urls);
      if (response != nullptr && response->sender.replaying) {
        return WaitFor(Reason::kStarting, StrCat(Describe(member), " is replaying its WAL"));
      }
      missing.push_back(Describe(member));
    }
    if (missing.empty()) return use;
    return WaitFor(Reason::kIdUnverified,
                   StrCat("this member has no Raft log entries, and its ID may have committed "
                          "writes with voters whose state is unknown: ",
                          absl::StrJoin(missing, ", ")));
  }

  // The same for the members that `peer` lists. While it replays its WAL or catches up, that list
  // may lack the voters whose silence matters.
  Decision IfWitnessedBy(const State& peer, const Decision& use) const {
    // A peer without --auto-join does not give its ID.
    const bool omits_itself =
        peer.id != MemberId(0) && FindMember(peer.members, peer.id) == nullptr;
    if (!peer.replaying && !omits_itself) return IfWitnessed(peer.members, use);
    return WaitFor(Reason::kStarting,
                   StrCat("member ", HexId(peer.id), " has not applied its member list yet"));
  }

  Decision DifferentClusters() const {
    std::vector<std::string> parts;
    if (self_.cluster != ClusterId(0)) {
      parts.push_back(StrCat("this member is in cluster ", HexId(self_.cluster)));
    }
    for (const auto& [cluster, peers] : clusters_) {
      parts.push_back(StrCat(peers.front().url, " is in cluster ", HexId(cluster)));
    }
    return WaitFor(Reason::kDifferentClusters, absl::StrJoin(parts, ", "));
  }

  // ---- This member may have been removed ----

  std::optional<Decision> CheckRemoval() const {
    for (const Respondent& peer : all_) {
      if (self_.phase == Phase::kDamaged && peer.state().cluster == view_.known_cluster &&
          ListsAsReplaced(peer.state(), view_.old_id)) {
        return Decision{.kind = Kind::kReplaced};
      }
      // An ID without a WAL has no data to keep. One with a WAL learns of its removal from Raft.
      if (self_.phase == Phase::kEmpty && ListsAsReplaced(peer.state(), self_.id)) {
        return Decision{.kind = Kind::kNewId};
      }
    }
    if (self_.phase != Phase::kDamaged || !view_.was_removed) return std::nullopt;
    return RemovedByOperator();
  }

  // Any voter may be the only one that knows of a replacement, so all of them must deny it.
  Decision RemovedByOperator() const {
    const auto leader = std::ranges::find_if(all_, [this](const Respondent& peer) {
      return peer.leads() && peer.state().cluster == view_.known_cluster;
    });
    const std::string_view question =
        "this member was removed, and only its cluster knows whether it may join again: ";
    if (leader == all_.end() || FindMember(leader->state().members, view_.old_id) != nullptr) {
      // The report may have been wrong, and the cluster may need this member's vote. A member that
      // really was removed is only rejected again.
      if (view_.has_listened) return {.kind = Kind::kResume};
      return WaitFor(Reason::kNoLeader, StrCat(question, "no leader has confirmed the removal"));
    }
    for (const server::MemberInfo& member : leader->state().members) {
      if (member.is_learner) continue;
      const Response* const response = ResponseOf(member.peer_urls);
      if (response == nullptr || response->sender.replaying ||
          FindMember(response->sender.members, view_.old_id) != nullptr) {
        return WaitFor(Reason::kNoLeader,
                       StrCat(question, Describe(member), " has not confirmed the removal"));
      }
    }
    return {.kind = Kind::kStayOut};
  }

  // ---- A cluster exists ----

  // A recovery from quorum loss keeps the cluster ID, so two clusters can share one.
  static std::optional<Decision> CheckSplit(const std::vector<Respondent>& peers) {
    for (const Respondent& one : peers) {
      for (const Respondent& other : peers) {
        if (!one.leads() || !other.leads() || one.state().id == other.state().id) continue;
        if (FindMember(one.state().members, other.state().id) != nullptr) continue;
        return WaitFor(Reason::kDifferentClusters,
                       StrCat(one.url, " and ", other.url, " lead two clusters with the same ID"));
      }
    }
    return std::nullopt;
  }

  Decision Join(ClusterId cluster, const std::vector<Respondent>& peers) const {
    if (const std::optional<Decision> split = CheckSplit(peers)) return *split;
    const State& informant = BestInformed(peers);
    const std::vector<server::MemberInfo>& members = informant.members;
    const auto enter = [&](MemberId id) {
      return Decision{.kind = Kind::kCreate,
                      .plan = {.cluster = cluster, .self = id, .members = members, .joins = true}};
    };
    const bool empty = self_.phase == Phase::kEmpty;
    if (empty && FindMember(members, self_.id) != nullptr) {
      return IfWitnessedBy(informant, enter(self_.id));
    }
    for (const Respondent& peer : peers) {
      if (peer.runs_auto_join()) continue;
      const server::MemberInfo* const reserved = empty ? ReservedLearner(peers) : nullptr;
      if (reserved != nullptr) return enter(reserved->id);
      return WaitFor(Reason::kUnsupportedMember,
                     StrCat(peer.url,
                            " runs etcd, or kvorum without --auto-join, or a proxy blocks its path "
                            "/kvorum/join"));
    }
    for (const Respondent& peer : peers) {
      if (peer.response->same_token) continue;
      return WaitFor(Reason::kSettingsDiffer,
                     StrCat(peer.url, " has a different --initial-cluster-token"));
    }
    if (!IsOwnCluster(view_, cluster, members)) return OtherCluster(cluster, peers.front().url);
    // A listed name may have several addresses, and lead to another member next time.
    auto leader = std::ranges::find_if(peers, [](const Respondent& peer) {
      return peer.leads() && ShareUrl({peer.url}, peer.state().peer_urls);
    });
    if (leader == peers.end()) leader = std::ranges::find_if(peers, &Respondent::leads);
    Decision decision = leader == peers.end() ? WithoutLeader(cluster, members)
                                              : Decision{.kind = Kind::kAskLeader,
                                                         .plan = {.cluster = cluster},
                                                         .leader_url = leader->url};
    decision.own_cluster = cluster;
    return decision;
  }

  Decision OtherCluster(ClusterId cluster, const std::string& url) const {
    const bool has_files = self_.phase == Phase::kDamaged && view_.known_cluster != ClusterId(0);
    return WaitFor(Reason::kDifferentClusters,
                   StrCat(url, " is in cluster ", HexId(cluster),
                          has_files ? StrCat(", but this member's files belong to cluster ",
                                             HexId(view_.known_cluster))
                                    : ", which has members that the list does not name, and lacks "
                                      "at least half of those that it names"));
  }

  // Returns the learner that an operator has added for this member. No leader can be asked, so a
  // majority of the voters must respond, and all responses must agree that it has never run.
  const server::MemberInfo* ReservedLearner(const std::vector<Respondent>& peers) const {
    const std::vector<server::MemberInfo>& members = peers.front().state().members;
    const auto reserved = std::ranges::find_if(members, [&](const server::MemberInfo& member) {
      return IsReservedFor(member, self_.peer_urls);
    });
    if (reserved == members.end()) return nullptr;
    for (const Respondent& peer : peers) {
      const server::MemberInfo* const theirs = FindMember(peer.state().members, reserved->id);
      if (theirs == nullptr || *theirs != *reserved) return nullptr;
    }
    size_t voters = 0;
    size_t responded = 0;
    for (const server::MemberInfo& member : members) {
      if (member.is_learner) continue;
      ++voters;
      const Response* const response = ResponseOf(member.peer_urls);
      if (response != nullptr && response->sender.cluster != ClusterId(0)) ++responded;
    }
    return responded >= Quorum(voters) ? &*reserved : nullptr;
  }

  Decision WithoutLeader(ClusterId cluster, const std::vector<server::MemberInfo>& members) const {
    size_t voters = 0;
    std::vector<std::string> lost;
    std::string_view hint;
    for (const server::MemberInfo& member : members) {
      if (member.is_learner) continue;
      ++voters;
      const Response* const response = ResponseOf(member.peer_urls);
      const bool is_self = member.name == self_.name || ShareUrl(member.peer_urls, self_.peer_urls);
      if (is_self && member.name.empty()) {
        hint =
            ". If this member was added with `member add` and has never run, start it once without "
            "--auto-join instead";
      }
      if (response == nullptr
              ? is_self
              : response->sender.cluster != cluster && response->sender.id != member.id) {
        lost.push_back(Describe(member));
      }
    }
    if (lost.empty() || voters - lost.size() >= Quorum(voters)) {
      return WaitFor(Reason::kNoLeader,
                     StrCat("no leader of cluster ", HexId(cluster), " has responded"));
    }
    return WaitFor(Reason::kQuorumLost,
                   StrCat("cluster ", HexId(cluster), " has lost its quorum, because ", lost.size(),
                          " of its ", voters,
                          " voters have no usable data: ", absl::StrJoin(lost, ", "), hint));
  }

  // ---- No peer has data ----

  Decision Found() const {
    // A newcomer only ever joins, so what its operator needs is the error of the connection.
    if (self_.size != 0 && view_.list_has_names && !view_.list.contains(self_.name)) {
      if (const std::optional<Decision> wait = WaitForListed()) return *wait;
    }
    if (self_.cluster_exists) return ClusterExists();
    if (view_.was_removed) {
      return WaitFor(Reason::kNoLeader,
                     "no running member of the cluster has responded, and a member that was "
                     "replaced never founds a cluster");
    }
    if (const std::optional<Decision> wait = WaitForOthers()) return *wait;
    for (const Respondent& peer : all_) {
      const State& state = peer.state();
      if (FindMember(state.members, self_.id) == nullptr) continue;
      const bool restored = AreRestoredFounders(state.members, state.cluster);
      if (restored && !view_.origin) return {.kind = Kind::kCheckBackup};
      if (restored ? !view_.origin->empty() : AreFounders(state.members, state.cluster)) {
        return IfWitnessed(
            state.members,
            {.kind = Kind::kCreate,
             .plan = {.cluster = state.cluster, .self = self_.id, .members = state.members},
             .restores = restored});
      }
    }
    if (const std::optional<Decision> wait = CheckList()) return *wait;
    if (view_.id_is_inherited) return RenewId();
    // A listed member that does not respond may have data, which makes the backup irrelevant.
    if (!view_.origin) return WaitForListed().value_or(Decision{.kind = Kind::kCheckBackup});
    Decision decision = CollectFounders();
    decision.confirms_list = true;
    return decision;
  }

  static Decision ClusterExists() {
    return WaitFor(Reason::kClusterExists,
                   "this member has no data, no member with data has responded, and "
                   "--cluster-exists forbids a new cluster");
  }

  // Copies of the same directories would found a second cluster with the ID of the first. The ID is
  // kept for as long as a peer may turn out to have a WAL that names it.
  Decision RenewId() const {
    if (const std::optional<Decision> wait = WaitForListed()) return *wait;
    for (const Respondent& peer : all_) {
      if (peer.state().phase != Phase::kRunning) continue;
      return WaitFor(Reason::kStarting, StrCat(peer.url, " is starting a cluster"));
    }
    return {.kind = Kind::kNewId};
  }

  std::optional<Decision> CheckList() const {
    const size_t size = view_.list.size();
    for (const Respondent& peer : all_) {
      if (!peer.state().cluster_exists) continue;
      return WaitFor(Reason::kClusterExists,
                     StrCat("no member with data has responded, and ", peer.url,
                            " has --cluster-exists, which forbids a new cluster"));
    }
    if (size == 0) return WaitFor(Reason::kNoList, view_.list_error);
    if (!view_.list.contains(self_.name)) {
      return WaitFor(Reason::kNotListed,
                     "no running cluster has responded, and the list does not name this member");
    }
    if (view_.expected_size != 0 && size != view_.expected_size) {
      return WaitFor(Reason::kWrongSize, StrCat("the list has ", size, " members, but ",
                                                "--auto-join-expect is ", view_.expected_size));
    }
    if (size == 1 && !view_.may_found_alone) {
      return WaitFor(Reason::kSingleMember, "the list has only this member, and may be outdated");
    }
    if (!view_.has_listened) return WaitFor(Reason::kStarting, "looking for an existing cluster");
    return std::nullopt;
  }

  // Returns why the listed member `name` does not count as a founder, if it does not.
  std::optional<Decision> CheckFounder(const std::string& name, const std::string& url,
                                       const Response& response) const {
    const State& state = response.sender;
    const auto differs = [&url](const std::string& how) {
      return WaitFor(Reason::kSettingsDiffer, StrCat(url, " has ", how));
    };
    if (!response.same_token) return differs("a different --initial-cluster-token");
    if (view_.list_has_names && state.name != name) {
      return differs(StrCat("the name ", state.name, " instead of ", name));
    }
    if (state.phase != Phase::kEmpty || state.confirmed_list.empty()) {
      return WaitForListed().value_or(
          WaitFor(Reason::kStarting, StrCat(url, " has not confirmed a new cluster yet")));
    }
    if (state.confirmed_list == ConfirmationText(view_)) return std::nullopt;
    const std::string& theirs = state.confirmed_list;
    const size_t end = theirs.find(kOriginSeparator);
    if (theirs.substr(0, end) != ListText(view_.list)) {
      return differs(StrCat("a different list of members: ", theirs));
    }
    const std::string origin =
        end == std::string::npos ? "no backup" : theirs.substr(end + kOriginSeparator.size());
    return differs(StrCat("different --backup-* flags or sees a different backup: it restores ",
                          origin, ", and this member restores ",
                          view_.origin->empty() ? "no backup" : *view_.origin));
  }

  Decision CollectFounders() const {
    std::vector<server::MemberInfo> founders;
    for (const auto& [name, urls] : view_.list) {
      const State* state = &self_;
      if (name != self_.name) {
        const Response* const response = ResponseOf(urls);
        if (response == nullptr) return Unreachable(urls.front(), "a listed member");
        if (const auto wait = CheckFounder(name, urls.front(), *response)) return *wait;
        state = &response->sender;
      }
      for (const server::MemberInfo& other : founders) {
        if (other.id != state->id && other.name != state->name) continue;
        return WaitFor(Reason::kSettingsDiffer,
                       StrCat("two listed members have the name ", state->name));
      }
      founders.push_back({.id = state->id, .name = state->name, .peer_urls = urls});
    }
    std::ranges::sort(founders, {}, &server::MemberInfo::id);
    const bool restores = !view_.origin->empty();
    return {
        .kind = founders == view_.proposed ? Kind::kCreate : Kind::kPropose,
        .plan = {.cluster = ClusterIdOf(founders, restores), .self = self_.id, .members = founders},
        .restores = restores};
  }

  // ---- This member has a WAL without data ----

  Decision Prepared() const {
    if (const auto own = clusters_.find(self_.cluster); own != clusters_.end()) {
      const State& informant = BestInformed(own->second);
      return IfWitnessedBy(informant,
                           {.kind = Kind::kStart, .plan = {.members = informant.members}});
    }
    if (CanNeverForm()) {
      if (!view_.has_listened) return WaitFor(Reason::kStarting, "looking for an existing cluster");
      return WaitForOthers().value_or(Decision{.kind = Kind::kDiscard});
    }
    if (!clusters_.empty()) return DifferentClusters();
    if (self_.cluster_exists) return ClusterExists();
    const auto ready = std::ranges::count_if(self_.members, [&](const server::MemberInfo& founder) {
      const Response* const response = ResponseOf(founder.peer_urls);
      return founder.id == self_.id ||
             (response != nullptr && response->sender.cluster == self_.cluster);
    });
    if (static_cast<size_t>(ready) >= Quorum(self_.members.size())) {
      return IfWitnessed(self_.members, {.kind = Kind::kStart});
    }
    return WaitFor(Reason::kStarting,
                   StrCat("waiting for the other members of cluster ", HexId(self_.cluster)));
  }

  // Returns true if the peer that sent `response` is not in this member's cluster, and cannot enter
  // it as `founder`.
  bool IsLost(const Response* response, MemberId founder) const {
    if (response == nullptr) return false;
    const State& state = response->sender;
    return state.cluster != self_.cluster && state.phase != Phase::kDamaged &&
           !(state.phase == Phase::kEmpty && state.id == founder);
  }

  bool CanNeverForm() const {
    if (self_.members.empty()) {  // This member was joining, and does not know the founders.
      return !view_.list.empty() && std::ranges::all_of(view_.list, [&](const auto& listed) {
        return listed.first == self_.name || IsLost(ResponseOf(listed.second), MemberId(0));
      });
    }
    const auto left = std::ranges::count_if(self_.members, [&](const server::MemberInfo& founder) {
      return founder.id == self_.id || !IsLost(ResponseOf(founder.peer_urls), founder.id);
    });
    return static_cast<size_t>(left) < Quorum(self_.members.size());
  }

  const View& view_;
  const State& self_;
  std::vector<Respondent> all_;
  std::map<ClusterId, std::vector<Respondent>> clusters_;  // The peers that have data.
};

}  // namespace

Decision Decide(const View& view) { return Decider(view).Run(); }

bool ListsAsReplaced(const State& state, MemberId id) {
  return std::ranges::find(state.replaced, id) != state.replaced.end();
}

bool ProvesReplacement(const State& state, MemberId id, const std::set<MemberId>& removed) {
  const auto is_removed = [&removed](const auto& member) { return removed.contains(member.id); };
  return ListsAsReplaced(state, id) && std::ranges::none_of(state.members, is_removed);
}

std::string ListText(const server::InitialCluster& list) {
  std::vector<std::string> members;
  for (const auto& [name, urls] : list) members.push_back(absl::StrJoin(urls, "+"));
  std::ranges::sort(members);
  return absl::StrJoin(members, ",");
}

std::string ConfirmationText(const View& view) {
  const std::string list = ListText(view.list);
  return view.origin->empty() ? list : StrCat(list, kOriginSeparator, *view.origin);
}

// The hash for a restored cluster includes the invalid ID 0. No member, whatever its release and
// flags, can therefore mistake it for a cluster whose founders write an empty WAL.
ClusterId ClusterIdOf(const std::vector<server::MemberInfo>& founders, bool restored) {
  std::vector<MemberId> ids;
  ids.reserve(founders.size() + 1);
  if (restored) ids.emplace_back(0);
  for (const server::MemberInfo& member : founders) ids.push_back(member.id);
  return server::ComputeClusterId(std::move(ids));
}

bool AreFounders(const std::vector<server::MemberInfo>& members, ClusterId cluster) {
  return !members.empty() && ClusterIdOf(members, /*restored=*/false) == cluster;
}

bool AreRestoredFounders(const std::vector<server::MemberInfo>& members, ClusterId cluster) {
  return !members.empty() && ClusterIdOf(members, /*restored=*/true) == cluster;
}

std::string_view NextStep(Reason reason) {
  switch (reason) {
    case Reason::kStarting:
    case Reason::kRestoring:
    case Reason::kClusterFull:
      return "";
    case Reason::kFormerMemberActive:
      return "if this persists, check whether another running member has this --name";
    case Reason::kNoList:
    case Reason::kWrongSize:
      return "check the list of members or the SRV records, and --auto-join-expect";
    case Reason::kNotListed:
      return "start the existing cluster, and check that it accepts this member's peer "
             "certificate; to create a new cluster instead, add this member to the list. "
             "If all data is lost, run `kvorumutl recover-from-backup` on one host";
    case Reason::kSingleMember:
      return "list the other members in --initial-cluster, or pass --auto-join-bootstrap to create "
             "a new single-member cluster";
    case Reason::kPeerUnreachable:
      return "start that member, and check its DNS name and certificates; if it is gone "
             "permanently, remove it from the list and restart this member. If all data is lost, "
             "run `kvorumutl recover-from-backup` on one host; see docs/restore.md";
    case Reason::kSettingsDiffer:
      return "give all members the same --initial-cluster, --initial-cluster-token and "
             "--max-learners, and each its own --name";
    case Reason::kPeerHasData:
      return "recover the cluster from that member or from a backup; see docs/corruption.md";
    case Reason::kDifferentClusters:
      return "if members from before a recovery have returned, stop them. Otherwise "
             "list the cluster's current members in --initial-cluster, and restart this member; if "
             "another cluster uses one of these addresses, remove the address from that cluster, "
             "and give each cluster its own --initial-cluster-token";
    case Reason::kUnsupportedMember:
      return "run all members with --auto-join and let any proxy forward /kvorum/*, "
             "or add this member by hand: remove its former "
             "entry with `etcdctl member remove`, move any damaged files aside, run `etcdctl "
             "member add --learner`, and run `etcdctl member promote` once it has caught up";
    case Reason::kNoLeader:
      return "if this persists, start the other members and check that they can reach each other; "
             "if a majority is permanently lost, see docs/quorum-loss.md";
    case Reason::kQuorumLost:
      return "bring back the lost data directories if they still exist. Otherwise keep the "
             "survivors running, and run `kvorumutl recover-quorum --data-dir DIR` on the host of "
             "one; members without data then join by themselves. Writes that only the lost members "
             "had are lost; see docs/quorum-loss.md";
    case Reason::kClusterExists:
      return "check that the volumes of all members are mounted, restart the members that started "
             "without them, and start the others; only if all data is lost, run `kvorumutl "
             "recover-from-backup` on one host; see docs/restore.md";
    case Reason::kIdUnverified:
      return "if this persists, start those members; if they are permanently lost, see "
             "docs/auto-join.md#quorum-loss";
    case Reason::kCannotStart:
      return "repair that file or disk, and this member continues by itself; if a flag is wrong, "
             "correct it and restart this member";
    case Reason::kQuotaTooLow:
      return "restart this member with the leader's --quota-backend-bytes. It also continues by "
             "itself once the database fits; see docs/space.md";
    case Reason::kLearnerLimit:
      return "if this persists, promote or remove that learner, or raise --max-learners on all "
             "members";
    case Reason::kUrlUnverified:
      return "if this persists, check that the leader can reach this member at that URL; if the "
             "member has moved, remove its former entry with `etcdctl member remove`";
    case Reason::kRefused:
      return "if this persists, check the cluster with `etcdctl member list` and `etcdctl endpoint "
             "health --cluster`";
    case Reason::kBackupExists:
      return "restart all members with --backup-bootstrap=restore to restore the backup, or with "
             "--backup-bootstrap=empty to start without its data; see "
             "docs/auto-join.md#first-start-from-a-backup";
    case Reason::kBackupFailed:
      return "check the target with `kvorumutl backup list`, the --backup-* flags and the free "
             "disk "
             "space; see docs/auto-join.md#first-start-from-a-backup";
  }
  return "";
}

}  // namespace kvorum::join
