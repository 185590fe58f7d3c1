#pragma once
// Decide: what a member that cannot start yet does after one survey of its peers. It is a pure
// function; joiner.h carries out the result. docs/design/auto-join.md explains why the rules are
// safe.

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "features/join/protocol/messages.h"
#include "features/join/protocol/survey.h"
#include "server/bootstrap/cluster_plan.h"
#include "server/membership/initial_cluster.h"

namespace kvorum::join {

struct View {
  State self;
  server::InitialCluster list;  // Empty if DNS has not provided it yet.
  std::string list_error;
  bool list_has_names = true;  // DNS does not name the other members.
  uint64_t expected_size = 0;  // 0 accepts any size.
  bool may_found_alone = false;
  // True once the members of an existing cluster have had the time to dial this member.
  bool has_listened = false;
  // The responses of the listed peers and of `others`, without those of this member itself. A
  // member that does not run with --auto-join appears as running, with data and with ID 0.
  Responses responses;
  // Peer URLs that have been seen to belong to a cluster, whether they are listed or not.
  std::set<std::string> others;
  // The founders that the previous survey proposed, if it ended before this one began.
  std::vector<server::MemberInfo> proposed;
  // The data of a new cluster: "" for none, or RestoredFile::origin. It is nullopt while the member
  // has yet to check its backup.
  std::optional<std::string> origin = "";
  // The cluster that this member has belonged to or has recognized as its own, or 0.
  ClusterId known_cluster;
  // True if an earlier process drew the ID, so that a copy of the directory may have used it.
  bool id_is_inherited = false;
  // In kDamaged: the ID in the member's WAL, or 0 if it is unreadable.
  MemberId old_id;
  // True if the member knows that `old_id`, or in kEmpty an earlier ID, has been removed.
  bool was_removed = false;
};

struct Decision {
  enum class Kind {
    kWait,
    kPropose,      // All founders have confirmed `plan`. A second survey must show the same.
    kCreate,       // Create the WAL of `plan`.
    kAskLeader,    // Send a join request for plan.cluster to `leader_url`.
    kStart,        // Start Raft on the existing WAL, with plan.members as the peers.
    kDiscard,      // Delete the WAL, which has no data and whose cluster can never form.
    kCheckBackup,  // Determine View::origin, because no listed member has data.
    kNewId,        // Give up the ID. `detail` is the evidence against it, if there is any.
    kReplaced,     // The leader has replaced View::old_id. Move its files aside and join again.
    kStayOut,      // An operator has removed View::old_id.
    kResume,       // No leader confirms the removal of View::old_id. Start on its files.
  };
  Kind kind = Kind::kWait;
  server::ClusterPlan plan;
  ClusterId own_cluster;  // Not 0 if the survey has found the member's cluster (cluster_match.h).
  std::string leader_url;
  Reason reason = Reason::kStarting;  // For kWait, as is `detail`.
  std::string detail;
  // True if this member has no objection to founding a cluster with its list.
  bool confirms_list = false;
  bool restores = false;  // For kCreate: the member starts with the data of View::origin.
};

Decision Decide(const View& view);

// Returns true if the sender of `state` knows that the leader has replaced `id`.
bool ListsAsReplaced(const State& state, MemberId id);
// The same for a running member that has applied the removals `removed`. A sender that still lists
// one of those is catching up, or was left behind by a recovery from quorum loss.
bool ProvesReplacement(const State& state, MemberId id, const std::set<MemberId>& removed);
// Returns the URLs of `list` in a form that is the same for all members with that list.
std::string ListText(const server::InitialCluster& list);
// Returns what a founder confirms: its list, and the origin of the data if there is any.
// REQUIRES: view.origin is set.
std::string ConfirmationText(const View& view);
// Returns the ID of a new cluster. `restored` tells whether it starts from a backup.
ClusterId ClusterIdOf(const std::vector<server::MemberInfo>& founders, bool restored);
// Returns true if `members` are exactly the founders of `cluster`, and it started empty.
bool AreFounders(const std::vector<server::MemberInfo>& members, ClusterId cluster);
// Like AreFounders, for a cluster that started from a backup.
bool AreRestoredFounders(const std::vector<server::MemberInfo>& members, ClusterId cluster);
// Returns what the operator can do about `reason`, or an empty string if nothing is needed.
std::string_view NextStep(Reason reason);

}  // namespace kvorum::join
