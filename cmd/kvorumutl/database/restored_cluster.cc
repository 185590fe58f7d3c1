#include "cmd/kvorumutl/database/restored_cluster.h"

#include <absl/strings/str_split.h>

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/go/urls.h"
#include "base/serialize.h"
#include "mvcc/backend/backend.h"
#include "server/bootstrap/cluster_plan.h"
#include "server/membership/initial_cluster.h"
#include "server/membership/membership.h"
#include "server/membership/v2_store_json.h"

namespace kvorum::utl {
namespace {

// The term of everything that a restore writes.
constexpr Term kTerm{1};

StatusOr<server::ClusterPlan> MakePlan(const ClusterFlags& flags, const Clock& clock) {
  const std::vector<std::string> advertised =
      absl::StrSplit(flags.initial_advertise_peer_urls, ',');
  ASSIGN_OR_RETURN(const auto urls, ParseUrlList(advertised));
  // PlanCluster would reject a bad URL too, but with the message of a server's startup.
  ASSIGN_OR_RETURN(const auto cluster, server::ParseInitialCluster(flags.initial_cluster));
  server::Config config;
  config.name = flags.name;
  config.initial_cluster = server::TextOf(cluster);
  config.initial_cluster_token = flags.initial_cluster_token;
  config.initial_advertise_peer_urls = UrlTexts(urls);
  return server::PlanCluster(config, {.clock = &clock});
}

// Captures the records that Membership writes.
class RowsBatch final : public mvcc::Batch {
 public:
  void Put(mvcc::Bucket bucket, std::string_view key, std::string_view value) override {
    CHECK(bucket == mvcc::Bucket::kMembers);
    rows.insert_or_assign(std::string(key), std::string(value));
  }
  void Delete(mvcc::Bucket, std::string_view key) override { rows.erase(std::string(key)); }
  StatusOr<std::optional<std::string>> Get(mvcc::Bucket, std::string_view) override {
    return std::optional<std::string>();
  }
  bool empty() const override { return rows.empty(); }

  std::map<std::string, std::optional<std::string>, std::less<>> rows;
};

}  // namespace

StatusOr<RestoredCluster> PlanRestoredCluster(const ClusterFlags& flags, const Clock& clock) {
  ASSIGN_OR_RETURN(server::ClusterPlan plan, MakePlan(flags, clock));
  RestoredCluster restored{
      .cluster = plan.cluster, .self = plan.self, .members = std::move(plan.members)};
  server::Membership membership(plan.self);
  RowsBatch batch;
  auto& metadata = *restored.snapshot.mutable_metadata();
  for (const server::MemberInfo& member : restored.members) {
    const raftpb::ConfChange change = server::AddVoter(member.id, server::EncodeMemberJson(member));
    ASSIGN_OR_RETURN(const server::Error refused, membership.ApplyConfChange(change, batch));
    CHECK(refused == server::Error::kOk)
        << "the members of the restored cluster conflict with each other";
    restored.entries.push_back({.type = EntryType::kConfChange,
                                .term = kTerm,
                                .index = Index(restored.entries.size() + 1),
                                .data = SharedBytes(SerializeBounded(change))});
    metadata.mutable_conf_state()->add_voters(member.id.value());
  }
  const Index last = restored.entries.back().index;
  restored.hard_state = {.term = kTerm, .vote = restored.members.front().id, .commit = last};
  metadata.set_index(last.value());
  metadata.set_term(kTerm.value());
  restored.snapshot.set_data(server::V2StoreJson(membership));
  restored.member_rows = {.clear = true, .rows = std::move(batch.rows)};
  return restored;
}

bool RepeatsClusterId(const RestoredCluster& restored, const std::string& token,
                      FormerMembers former) {
  for (const server::MemberInfo& member : restored.members) {
    if (former.erase(HexId(member.id)) == 0) return false;
  }
  // Only the ID of a founder follows from its URLs and the token.
  return std::ranges::none_of(former, [&token](const auto& record) {
    const StatusOr<server::MemberInfo> member = server::ParseMemberJson(record.second);
    return member.ok() && member->id == server::ComputeMemberId(member->peer_urls, token);
  });
}

}  // namespace kvorum::utl
