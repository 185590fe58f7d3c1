#include "tests/sim/membership_changer.h"

#include <algorithm>

#include "base/strings.h"
#include "proto/rpc.pb.h"
#include "tests/sim/coverage.h"

namespace kvorum::sim {
namespace {

constexpr int kPromotionAttempts = 6;

CoveragePoint member_updated("peer URLs of a member updated");

}  // namespace

MembershipChanger::MembershipChanger(SimulatedCluster* cluster, Workload* workload)
    : cluster_(*cluster), workload_(*workload), draw_(cluster->scheduler().NewRandom()) {}

void MembershipChanger::ChangeOne() {
  const std::optional<size_t> via = PickServing();
  if (!via || cluster_.members().empty()) return;
  ++in_progress_;
  const std::vector<server::MemberInfo>& members = cluster_.members();
  const auto learner = std::find_if(members.begin(), members.end(),
                                    [](const server::MemberInfo& m) { return m.is_learner; });
  if (learner != members.end() && !draw_.OneIn(3)) {
    Promote(learner->id);
  } else if (draw_.OneIn(5)) {
    Update(*via);
  } else {
    draw_.OneIn(2) ? Add(*via) : Remove(*via);
  }
  --in_progress_;
}

std::optional<size_t> MembershipChanger::PickServing() {
  std::vector<Node*> serving = cluster_.ActiveNodes();
  std::erase_if(serving, [](const Node* node) { return !node->serving(); });
  if (serving.empty()) return std::nullopt;
  return draw_.OneOf(serving)->number();
}

// Like an operator, retries until the learner has caught up.
void MembershipChanger::Promote(MemberId id) {
  etcdserverpb::MemberPromoteRequest request;
  request.set_id(id.value());
  etcdserverpb::MemberPromoteResponse response;
  for (int attempt = 0; attempt < kPromotionAttempts; ++attempt) {
    const std::optional<size_t> via = PickServing();
    if (via && Call(*via, StrCat("promote ", HexId(id)), request, &response)) return;
    cluster_.scheduler().Sleep(draw_.Between(Duration(0), std::chrono::seconds(2)));
  }
}

// Adds or removes the member's second peer URL.
void MembershipChanger::Update(size_t via) {
  const server::MemberInfo member = draw_.OneOf(cluster_.members());
  // A member that has not yet started must find the URLs of its flags in the cluster.
  if (member.client_urls.empty()) return;
  const Node& node = cluster_.NodeOf(member);
  etcdserverpb::MemberUpdateRequest request;
  request.set_id(member.id.value());
  request.add_peerurls(Network::PeerUrl(node.number()));
  if (member.peer_urls.size() == 1) request.add_peerurls(Network::SecondPeerUrl(node.number()));
  etcdserverpb::MemberUpdateResponse response;
  if (Call(via, StrCat("update ", node.name()), request, &response)) member_updated.Hit();
}

void MembershipChanger::Add(size_t via) {
  size_t spare = 0;
  while (spare < cluster_.node_count() && cluster_.node(spare).enabled()) ++spare;
  if (spare == cluster_.node_count()) return;
  ++additions_[spare];
  etcdserverpb::MemberAddRequest request;
  request.add_peerurls(Network::PeerUrl(spare));
  request.set_islearner(draw_.OneIn(2));
  etcdserverpb::MemberAddResponse response;
  const std::string what =
      StrCat("add ", cluster_.node(spare).name(), request.islearner() ? " as a learner" : "");
  if (Call(via, what, request, &response) && request.islearner() && !draw_.OneIn(3)) {
    Promote(MemberId(response.member().id()));
  }
}

void MembershipChanger::Remove(size_t via) {
  const std::vector<server::MemberInfo>& members = cluster_.members();
  const server::MemberInfo victim = draw_.OneOf(members);
  const Node& node = cluster_.NodeOf(victim);
  const auto remaining_voters = std::count_if(members.begin(), members.end(), [&](const auto& m) {
    return !m.is_learner && m.id != victim.id && !removals_.contains(m.id) &&
           cluster_.NodeOf(m).has_started_raft();
  });
  // A delayed second request could add the retired node again.
  if (remaining_voters < 2 || additions_[node.number()] > 1) return;
  removals_.insert(victim.id);
  etcdserverpb::MemberRemoveRequest request;
  request.set_id(victim.id.value());
  etcdserverpb::MemberRemoveResponse response;
  Call(via, StrCat("remove ", node.name()), request, &response);
}

bool MembershipChanger::Call(size_t via, const std::string& what,
                             const google::protobuf::Message& request,
                             google::protobuf::Message* response) {
  cluster_.scheduler().Trace(StrCat("FAULT ", what, " via ", cluster_.node(via).name()));
  has_requested_ = true;
  const Status status = workload_.CallAsRoot(via, request, response);
  cluster_.scheduler().Trace(StrCat(what, ": ", status.ToString()));
  return status.ok();
}

}  // namespace kvorum::sim
