#include "server/bootstrap/force_new_cluster.h"

#include <absl/strings/str_join.h>

#include <algorithm>
#include <iterator>
#include <optional>
#include <span>
#include <utility>

#include "base/log/log.h"
#include "base/serialize.h"
#include "base/strings.h"
#include "proto/raft.pb.h"
#include "server/membership/membership.h"

namespace kvorum::server {
namespace {

std::optional<Term> TermAt(const ForceDeps& deps, const wal::Replay& replay, Index index) {
  if (index == deps.start.index) return deps.start.term;
  if (index < deps.start.index) return std::nullopt;
  const uint64_t slot = index - deps.start.index - 1;
  if (slot >= replay.entries.size()) return std::nullopt;
  return replay.entries[slot].term;
}

StatusOr<raftpb::ConfChange> ParseChange(const LogEntry& entry) {
  raftpb::ConfChange change;
  const std::string_view data = entry.data.view();
  if (!ParseMessage(data, &change)) {
    return absl::DataLossError(StrCat("cannot parse Raft entry ", entry.index.value()));
  }
  return change;
}

// Applies the configuration changes in `entries` to `members`, as the apply stage would.
Status ApplyChanges(std::span<const LogEntry> entries, MemberTable* members) {
  for (const LogEntry& entry : entries) {
    if (entry.type != EntryType::kConfChange) continue;
    ASSIGN_OR_RETURN(const raftpb::ConfChange change, ParseChange(entry));
    ASSIGN_OR_RETURN(const ConfChangeContext context, ContextOf(change));
    if (members->Refusal(change, context) == Error::kOk) members->Change(change, context);
  }
  return absl::OkStatus();
}

// Checks that the apply stage will accept every change. A rejected one could leave no voter.
Status CheckChanges(const std::vector<raftpb::ConfChange>& changes, MemberTable members) {
  for (const raftpb::ConfChange& change : changes) {
    ASSIGN_OR_RETURN(const ConfChangeContext context, ContextOf(change));
    const Error error = members.Refusal(change, context);
    if (error == Error::kPeerUrlExists) {
      return absl::FailedPreconditionError(
          "--force-new-cluster: another member has this member's --initial-advertise-peer-urls");
    }
    if (error != Error::kOk) {
      return absl::FailedPreconditionError(
          "--force-new-cluster: the member has been permanently removed from the cluster");
    }
    members.Change(change, context);
  }
  return absl::OkStatus();
}

// Warns at every start with the flag. If the flag is left in a systemd unit, a restart without a
// serving quorum removes the members that were added since. `former` is the committed membership,
// which still has the members whose removal was pending.
void LogRemovals(const ForceDeps& deps, MemberTable former, bool is_alone) {
  for (const auto& [id, member] : deps.members.members) former.members[id] = member;
  std::vector<std::string> removed;
  for (const auto& [id, member] : former.members) {
    if (id == deps.self) continue;
    removed.push_back(
        StrCat(HexId(id), " ", member.name, " ", absl::StrJoin(member.peer_urls, ",")));
  }
  if (is_alone) {
    LOG_WARN(
        "--force-new-cluster is set, but this is already a single-member cluster; remove the flag, "
        "or a later start can remove any members added in the meantime",
        {"local-member-id", HexId(deps.self)});
  } else {
    LOG_WARN(
        "--force-new-cluster removes all other members from the cluster; remove the flag now, or "
        "a later start can remove them again",
        {"local-member-id", HexId(deps.self)}, {"removed-members", removed});
  }
}

std::vector<LogEntry> ToEntries(const std::vector<raftpb::ConfChange>& changes, Term term,
                                Index after) {
  std::vector<LogEntry> entries;
  for (const raftpb::ConfChange& change : changes) {
    entries.push_back({.type = EntryType::kConfChange,
                       .term = term,
                       .index = after + entries.size() + 1,
                       .data = SharedBytes(SerializeBounded(change))});
  }
  return entries;
}

}  // namespace

Status DropOwnRemoval(MemberId self, Index commit, std::vector<LogEntry>* entries) {
  for (size_t i = 0; i < entries->size(); ++i) {
    const LogEntry& entry = (*entries)[i];
    if (entry.index <= commit || entry.type != EntryType::kConfChange) continue;
    ASSIGN_OR_RETURN(const raftpb::ConfChange change, ParseChange(entry));
    if (change.type() != raftpb::ConfChangeRemoveNode) continue;
    if (change.node_id() != self.value()) continue;
    LOG_INFO("discarding uncommitted WAL entries", {"entry-index", entry.index.value()},
             {"commit-index-from-wal", commit.value()},
             {"number-of-discarded-entries", entries->size() - i});
    entries->resize(i);
    break;
  }
  return absl::OkStatus();
}

StatusOr<std::vector<raftpb::ConfChange>> ChangesToSingleMember(
    MemberId self, const MemberTable& table, const std::vector<std::string>& peer_urls) {
  std::vector<raftpb::ConfChange> changes;
  const auto own = table.members.find(self);
  if (own == table.members.end()) {
    const MemberInfo member{.id = self, .name = {}, .peer_urls = peer_urls, .client_urls = {}};
    changes.push_back(AddVoter(self, EncodeMemberJson(member)));
  } else if (own->second.is_learner) {
    changes.push_back(AddVoter(self, EncodePromoteContext(self)));
  }
  for (const auto& [id, member] : table.members) {
    if (id == self) continue;
    raftpb::ConfChange change;
    change.set_type(raftpb::ConfChangeRemoveNode);
    change.set_node_id(id.value());
    changes.push_back(std::move(change));
  }
  RETURN_IF_ERROR(CheckChanges(changes, table));
  return changes;
}

Status ForceNewCluster(ForceDeps deps, wal::Wal& wal, wal::Replay* replay) {
  std::vector<LogEntry>& log = replay->entries;
  const Index former_commit = replay->hard_state.commit;
  const Index committed = std::max(former_commit, deps.applied.index);
  RETURN_IF_ERROR(DropOwnRemoval(deps.self, committed, &log));
  const auto unapplied = std::span(log).subspan(deps.applied.index - deps.start.index);
  const auto uncommitted = unapplied.subspan(committed - deps.applied.index);
  RETURN_IF_ERROR(ApplyChanges(unapplied.first(committed - deps.applied.index), &deps.members));
  MemberTable former = deps.members;
  RETURN_IF_ERROR(ApplyChanges(uncommitted, &deps.members));
  ASSIGN_OR_RETURN(const auto changes,
                   ChangesToSingleMember(deps.self, deps.members, deps.peer_urls));
  // The member may be alone only once its uncommitted changes are committed.
  const bool has_uncommitted_change = std::ranges::any_of(
      uncommitted, [](const LogEntry& entry) { return entry.type == EntryType::kConfChange; });
  const bool is_alone = changes.empty() && !has_uncommitted_change;
  LogRemovals(deps, std::move(former), is_alone);
  if (is_alone) return absl::OkStatus();

  const Index last = deps.start.index + log.size();
  HardState state = replay->hard_state;
  // The term must be at least 1, but a joining member may not have heard from a leader yet.
  state.term = std::max({state.term, *TermAt(deps, *replay, last), Term(1)});
  std::vector<LogEntry> entries = ToEntries(changes, state.term, last);
  state.commit = last + entries.size();
  RETURN_IF_ERROR(wal.Append(state, entries));
  RETURN_IF_ERROR(wal.Sync());
  std::move(entries.begin(), entries.end(), std::back_inserter(log));
  replay->hard_state = state;
  LOG_INFO("forcing restart member", {"cluster-id", HexId(deps.cluster)},
           {"local-member-id", HexId(deps.self)}, {"wal-commit-index", former_commit.value()},
           {"commit-index", state.commit.value()});
  return absl::OkStatus();
}

}  // namespace kvorum::server
