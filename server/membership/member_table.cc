#include "server/membership/member_table.h"

#include <algorithm>

namespace kvorum::server {

StatusOr<ConfChangeContext> ContextOf(const raftpb::ConfChange& change) {
  if (change.type() == raftpb::ConfChangeRemoveNode) return ConfChangeContext();
  ASSIGN_OR_RETURN(ConfChangeContext context, ParseConfChangeContext(change.context()));
  if (context.member.id.value() != change.node_id()) {
    return absl::DataLossError(
        "the member ID of a membership change differs from the ID in its context");
  }
  return context;
}

bool MemberTable::UrlTaken(const MemberInfo& member, bool by_others_only) const {
  for (const auto& [id, known] : members) {
    if (by_others_only && id == member.id) continue;
    for (const std::string& url : member.peer_urls) {
      if (std::find(known.peer_urls.begin(), known.peer_urls.end(), url) != known.peer_urls.end()) {
        return true;
      }
    }
  }
  return false;
}

Error MemberTable::AddRefusal(MemberId id, const ConfChangeContext& context,
                              bool as_learner) const {
  const auto existing = members.find(id);
  if (context.is_promote) {
    if (existing == members.end()) return Error::kMemberNotFound;
    return existing->second.is_learner ? Error::kOk : Error::kMemberNotLearner;
  }
  if (existing != members.end()) return Error::kMemberExists;
  if (UrlTaken(context.member, /*by_others_only=*/false)) return Error::kPeerUrlExists;
  const auto learners = std::count_if(members.begin(), members.end(),
                                      [](const auto& entry) { return entry.second.is_learner; });
  if (as_learner && learners + 1 > max_learners) return Error::kTooManyLearners;
  return Error::kOk;
}

Error MemberTable::Refusal(const raftpb::ConfChange& change,
                           const ConfChangeContext& context) const {
  const MemberId id(change.node_id());
  if (removed.contains(id)) return Error::kMemberNotFound;
  switch (change.type()) {
    case raftpb::ConfChangeAddNode:
      return AddRefusal(id, context, /*as_learner=*/false);
    case raftpb::ConfChangeAddLearnerNode:
      return AddRefusal(id, context, /*as_learner=*/true);
    case raftpb::ConfChangeRemoveNode:
      return members.contains(id) ? Error::kOk : Error::kMemberNotFound;
    case raftpb::ConfChangeUpdateNode:
      if (!members.contains(id)) return Error::kMemberNotFound;
      return UrlTaken(context.member, /*by_others_only=*/true) ? Error::kPeerUrlExists : Error::kOk;
  }
  return Error::kInternal;
}

void MemberTable::Change(const raftpb::ConfChange& change, const ConfChangeContext& context) {
  const MemberId id(change.node_id());
  if (change.type() == raftpb::ConfChangeRemoveNode) {
    members.erase(id);
    removed.insert(id);
    return;
  }
  MemberInfo& member = members[id];
  if (change.type() == raftpb::ConfChangeUpdateNode) {
    member.peer_urls = context.member.peer_urls;
  } else if (context.is_promote) {
    member.is_learner = false;
  } else {
    member = context.member;
    member.is_learner = change.type() == raftpb::ConfChangeAddLearnerNode;
  }
  member.id = id;
}

raftpb::ConfState MemberTable::conf_state() const {
  raftpb::ConfState state;
  for (const auto& [id, member] : members) {
    member.is_learner ? state.add_learners(id.value()) : state.add_voters(id.value());
  }
  state.set_auto_leave(false);
  return state;
}

}  // namespace kvorum::server
