#include "server/takeover/member_history.h"

#include <absl/strings/numbers.h>
#include <absl/strings/strip.h>

#include <optional>

#include "base/strings.h"
#include "proto/raft_internal.pb.h"
#include "server/lenient_protobuf.h"
#include "server/membership/v2_request.h"
#include "server/membership/v2_store.h"

namespace kvorum::server {
namespace {

// Returns the ID, name and client URLs that a member publishes with the entry, if it does.
std::optional<MemberInfo> PublishedBy(const LogEntry& entry) {
  if (const std::optional<V2Request> request = ParseV2Request(entry.data.view())) {
    absl::string_view path = request->path;
    uint64_t id = 0;
    if (request->method != "PUT" || !absl::ConsumePrefix(&path, "/0/members/") ||
        !absl::ConsumeSuffix(&path, "/attributes") || !absl::SimpleHexAtoi(path, &id)) {
      return std::nullopt;
    }
    StatusOr<MemberInfo> member = ParseMemberJson(request->value);
    if (!member.ok()) return std::nullopt;
    member->id = MemberId(id);
    return *std::move(member);
  }
  etcdserverpb::InternalRaftRequest request;
  if (!ParseLeniently(entry.data.view(), &request) || !request.has_cluster_member_attr_set()) {
    return std::nullopt;
  }
  const auto& attributes = request.cluster_member_attr_set().member_attributes();
  return MemberInfo{
      .id = MemberId(request.cluster_member_attr_set().member_id()),
      .name = attributes.name(),
      .peer_urls = {},
      .client_urls = {attributes.client_urls().begin(), attributes.client_urls().end()}};
}

}  // namespace

bool MemberHistory::Needs(const LogEntry& entry) { return PublishedBy(entry).has_value(); }

Status MemberHistory::Align(const raftpb::ConfState& state) {
  for (const uint64_t id : state.learners()) {
    const auto listed = table_.members.find(MemberId(id));
    if (listed != table_.members.end() && !listed->second.is_learner) {
      updated_learners_.insert(listed->first);
    }
  }
  return AlignWithConfState(state, &table_);
}

StatusOr<MemberHistory::Outcome> MemberHistory::Apply(const LogEntry& entry) {
  if (entry.type == EntryType::kConfChange) return ApplyChange(entry);
  if (entry.type == EntryType::kNormal) ApplyAttributes(entry);
  return Outcome::kSame;
}

StatusOr<MemberHistory::Outcome> MemberHistory::ApplyChange(const LogEntry& entry) {
  raftpb::ConfChange change;
  const bool parsed = ParseLeniently(entry.data.view(), &change);
  const StatusOr<ConfChangeContext> context = ContextOf(change);
  if (!parsed || !context.ok()) {
    return absl::DataLossError(
        StrCat("cannot parse the membership change in WAL entry ", entry.index.value()));
  }
  const MemberId id(change.node_id());
  // An updated learner may be impossible to promote, and may not count towards the learner limit.
  const bool ambiguous =
      (context->is_promote && updated_learners_.contains(id)) ||
      (change.type() == raftpb::ConfChangeAddLearnerNode && !updated_learners_.empty());
  Outcome outcome = ambiguous ? Outcome::kAmbiguous : Outcome::kSame;
  if (table_.Refusal(change, *context) != Error::kOk) return outcome;
  table_.Change(change, *context);
  if (change.type() == raftpb::ConfChangeRemoveNode) updated_learners_.erase(id);
  if (change.type() == raftpb::ConfChangeUpdateNode && table_.members.at(id).is_learner) {
    updated_learners_.insert(id);
    outcome = Outcome::kLearnerUpdated;
  }
  return outcome;
}

void MemberHistory::ApplyAttributes(const LogEntry& entry) {
  std::optional<MemberInfo> published = PublishedBy(entry);
  if (!published) return;
  const auto member = table_.members.find(published->id);
  if (member == table_.members.end()) return;
  member->second.name = std::move(published->name);
  member->second.client_urls = std::move(published->client_urls);
}

}  // namespace kvorum::server
