#include "server/bootstrap/serving_quorum.h"

#include <absl/strings/str_join.h>

#include <algorithm>
#include <future>
#include <map>
#include <string_view>
#include <utility>
#include <vector>

#include "base/strings.h"
#include "base/threads/notification.h"

namespace kvorum::server {
namespace {

constexpr std::string_view kServingQuorumText =
    "--force-new-cluster is set, but a quorum of the other voters is serving";

using MemberLists = std::map<MemberId, std::vector<MemberInfo>>;

// Returns the member list of each member that responds for this cluster. A list with a member that
// this member has removed is from before a recovery, and does not count.
MemberLists CollectMemberLists(const RecordedMembers& recorded, const ServingProbe& probe,
                               Duration timeout) {
  std::map<MemberId, std::future<StatusOr<Peers::Cluster>>> requests;
  for (const auto& [id, member] : recorded.table.members) {
    requests[id] = std::async(std::launch::async, probe.members, member.peer_urls, timeout);
  }
  const auto is_removed = [&recorded](const MemberInfo& member) {
    return recorded.table.removed.contains(member.id);
  };
  MemberLists lists;
  for (auto& [id, request] : requests) {
    StatusOr<Peers::Cluster> cluster = request.get();
    if (!cluster.ok() || cluster->id != recorded.identity.cluster) continue;
    if (std::ranges::none_of(cluster->members, is_removed)) lists[id] = std::move(cluster->members);
  }
  return lists;
}

// Returns one of the members in `lists` that completes a linearizable read, or null.
const MemberInfo* FindServingMember(const MemberTable& table, const MemberLists& lists,
                                    const ServingProbe& probe, Duration timeout) {
  std::map<MemberId, std::future<Status>> reads;
  for (const auto& [id, list] : lists) {
    reads[id] = std::async(std::launch::async, probe.linearizable_read,
                           table.members.at(id).peer_urls, timeout);
  }
  for (auto& [id, read] : reads) {
    if (read.get().ok()) return &table.members.at(id);
  }
  return nullptr;
}

}  // namespace

Status CheckNoServingQuorum(const Config& config, const RecordedMembers& recorded,
                            const ServingProbe& probe, const Clock& clock) {
  const MemberId self = recorded.identity.node;
  const MemberTable& table = recorded.table;
  if (table.members.size() == table.members.count(self)) return absl::OkStatus();
  const Duration election_timeout = std::chrono::milliseconds(config.election_timeout_ms);
  const Duration dial_timeout = std::chrono::seconds(1) + election_timeout;
  const TimePoint deadline = clock.Now() + config.request_timeout();
  for (;;) {
    MemberLists lists = CollectMemberLists(recorded, probe, dial_timeout);
    // If the member runs on another directory, this one is a copy, which no peer ever contacts.
    if (lists.erase(self) != 0 && !recorded.running) return absl::OkStatus();
    // A member that was recovered alone is no quorum of this member's cluster.
    std::erase_if(lists, [](const auto& list) { return list.second.size() < 2; });
    size_t voters = 0;
    size_t responding = 0;
    for (const auto& [id, member] : table.members) {
      if (member.is_learner) continue;
      ++voters;
      responding += lists.count(id);
    }
    const bool has_quorum = responding > voters / 2;
    if (recorded.running && !has_quorum) return absl::OkStatus();  // A read could need its vote.
    // The others may also form a quorum with voters that this member cannot reach or does not know.
    const Duration timeout = has_quorum ? config.request_timeout() : dial_timeout;
    if (const MemberInfo* const serving = FindServingMember(table, lists, probe, timeout)) {
      return absl::FailedPreconditionError(StrCat(
          kServingQuorumText, ", as member ", HexId(serving->id), " at ",
          absl::StrJoin(serving->peer_urls, ","),
          " has confirmed. A forced start would remove them and lose their latest writes, so "
          "nothing was changed. Remove the flag, or ETCD_FORCE_NEW_CLUSTER, before any other "
          "member is stopped, because a restart without their quorum obeys it. Then start this "
          "member again. To continue from this member's data instead, stop the other members "
          "first"));
    }
    if (!has_quorum || clock.Now() >= deadline) return absl::OkStatus();
    Notification().WaitFor(election_timeout / 10);
  }
}

bool IsServingQuorumRefusal(const Status& status) {
  return ToStd(status.message()).starts_with(kServingQuorumText);
}

}  // namespace kvorum::server
