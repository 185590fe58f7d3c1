#pragma once
// ClusterView is the observed state of a cluster, as plain data. responses.h builds it,
// diagnosis.h judges it, and json_report.h prints it. Its strings are untrusted.

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/types.h"

namespace kvorum::health {

// The priority of etcd, and of kvorum without --leader-priority.
inline constexpr uint32_t kDefaultLeaderPriority = 1;

enum class Program { kUnknown, kEtcd, kKvorum };

struct Alarm {
  MemberId member;
  std::string type;  // "NOSPACE" or "CORRUPT".
};

struct Certificate {
  std::string flag;  // The flag that names its file, without dashes.
  std::string subject;
  int64_t not_before = 0;  // In seconds since the Unix epoch.
  int64_t not_after = 0;
  bool is_ca = false;
};

// The outcome of a restore drill.
struct DrillState {
  int64_t time = 0;  // In seconds since the Unix epoch.
  int64_t age_milliseconds = 0;
  Revision revision;
  std::string error;  // Empty if the drill has verified the backup.
};

// The continuous backup, as far as one member knows it.
struct BackupState {
  bool uploading = false;
  std::string timeline;  // Empty until the member has found or started its timeline.
  Revision revision;
  int64_t age_milliseconds = 0;         // The age of the oldest write that may not be restorable.
  int64_t time_ahead_milliseconds = 0;  // These seven are the fields of kvorumpb.Backup.
  std::string key_problem;
  std::string vanished_timeline;
  std::string forked_timeline;
  std::string newer_timeline;
  std::string gap;
  bool gap_is_recent = false;
  std::string error;
  std::optional<DrillState> last_drill;
  std::optional<DrillState> last_verified_drill;
};

// A fault that a member has detected; see server/conditions.h.
struct Condition {
  std::string type;  // Such as "disk_stalled".
  std::vector<MemberId> members;
  std::string detail;
  std::string subject;
};

struct PrefixQuotaUse {
  std::string prefix;
  int64_t used_bytes = 0;
  int64_t limit_bytes = 0;
  bool is_child = false;  // The limit comes from --prefix-quota-each.
};

// The key that takes the most space in a member's database, together with its history.
struct LargestKey {
  std::string key;  // May be truncated.
  int64_t history_bytes = 0;
  int64_t revisions = 0;
};

// The fields of kvorumpb.Replacement.
struct ReplacementState {
  uint64_t size = 0;
  int64_t replace_after_milliseconds = 0;
  std::vector<MemberId> dead_voters;
  MemberId successor;
  uint32_t newcomers = 0;
  std::string obstacle;
  std::vector<std::string> rejected_newcomers;
};

// The state that a member reports about itself.
struct MemberState {
  ClusterId cluster;
  MemberId id;
  Program program = Program::kUnknown;
  std::string etcd_version;
  std::string kvorum_version;  // Empty unless `program` is kKvorum.
  bool is_learner = false;
  MemberId leader;  // 0 if the member has no leader.
  Term term;
  Index committed;
  Index applied;
  int64_t db_size_bytes = 0;
  int64_t db_in_use_bytes = 0;
  int64_t quota_bytes = 0;  // 0 if unknown, as before etcd 3.6; negative if unlimited.
  std::map<std::string, uint64_t> disk_free_bytes;  // By part, such as "wal". May be empty.
  std::map<std::string, uint64_t> disk_free_inodes;
  // Without kvorumpb.Diagnostics, only the certificate of the TLS handshake is known.
  std::vector<Certificate> certificates;
  std::vector<Alarm> alarms;        // The alarms of all members, as this member knows them.
  std::vector<std::string> errors;  // Other errors, except for a missing leader.
  std::string downgrade_target;
  bool auto_join = false;
  bool auto_maintenance = false;
  std::optional<bool> auto_compaction;
  std::optional<BackupState> backup;  // Set if the member runs with --backup-url.
  std::vector<Condition> conditions;
  bool audit_strict = false;
  std::map<std::string, std::string> shared_settings;  // By flag. Empty before release 0.6.
  bool may_read_all_keys = false;                      // Whether the caller has that permission.
  std::optional<int64_t> uptime_milliseconds;
  std::vector<PrefixQuotaUse> prefix_quotas;
  // Is measured only on one member, and only if MayHaveLargeHistory.
  std::optional<LargestKey> largest_key;
  std::optional<ReplacementState> replacement;  // Set if the member runs with --auto-join-size.
  std::vector<std::string> replaced_copies;
  uint32_t leader_priority = kDefaultLeaderPriority;
  std::string priority_obstacle;  // A sentence, if the leader keeps a preferred member waiting.
  // Why a linearizable read failed. Only voters that have a leader are tested.
  std::string read_error;
  // Why `program` is unknown.
  std::string describe_error;
};

// An endpoint that did not yield the state of the expected member.
struct Failure {
  std::string endpoint;
  std::string cause;
  // The endpoint responded that it has no leader, and could therefore not authenticate the user.
  bool leaderless = false;
  // The member responded to a relayed request, but without its state, for example as it runs etcd.
  bool running = false;
  // No tunnel explains the failure, so clients on the observer's host fail too.
  bool affects_clients = false;
};

struct Refusal {
  std::string_view cause;  // A part of Failure::cause, from kvorumctl or from the console.
  std::string_view remedy;
  bool is_serving = false;  // The member serves clients, and has rejected only this one.
};
// Returns the most specific refusal among `failures`, or null if no server has responded.
const Refusal* FindRefusal(const std::vector<Failure>& failures);

struct Member {
  MemberId id;
  std::string name;
  std::vector<std::string> peer_urls;
  std::vector<std::string> client_urls;
  bool is_learner = false;
  // Either the member's state and the endpoint that reported it, or the failure of each URL.
  std::optional<MemberState> state;
  std::string endpoint;
  std::vector<Failure> failures;
  bool is_relayed = false;  // Another member, at `endpoint`, has relayed the state.
};

// An endpoint of the user's that is served by something other than a member of the cluster.
struct Outsider {
  std::string endpoint;
  ClusterId cluster;
  MemberId id;
};

struct ClusterView {
  ClusterId id;  // 0 if no member reported its state.
  // Sorted by name. If `list_error` is set, it has only the members that responded.
  std::vector<Member> members;
  std::string list_error;
  // The highest commit index that was seen before the members' states were read. A lag measured
  // against it is never overstated, even while clients write.
  Index committed;
  std::vector<Alarm> alarms;  // According to the member that has applied the most entries.
  std::vector<Failure> failed_endpoints;  // The user's endpoints, unless a member lists them.
  std::vector<Outsider> outsiders;
  int64_t now = 0;  // In seconds since the Unix epoch.
};

// A member whose LagOf exceeds this counts as lagging.
inline constexpr uint64_t kLagEntriesMax = 5000;

// Returns true if at least half of the quota is in use, which justifies a scan for the largest key.
inline bool MayHaveLargeHistory(const MemberState& state) {
  return state.quota_bytes > 0 && state.db_in_use_bytes >= state.quota_bytes / 2;
}

// kRunning is the role of a member that responds, but whose state is unknown.
enum class Role { kLeader, kFollower, kLearner, kLeaderless, kRunning, kUnreachable, kUnstarted };

Role RoleOf(const Member& member);
// Returns, for example, "leader".
const char* RoleName(Role role);
// Returns the types of the member's active alarms.
std::vector<std::string> AlarmsOf(const Member& member, const ClusterView& view);
// Returns the member's name, shortened if it is very long, or its ID if it has no name.
std::string NameOf(const Member& member);
// Returns, for example, "kvorum 0.3.0" or "etcd 3.7.4".
std::string ProgramOf(const MemberState& state);
// Returns the member's --leader-priority, if it is known.
std::optional<uint32_t> PriorityOf(const Member& member);
// Returns true if the member reports a stalled disk or a lost directory, so that it is not ready.
bool HasDiskFault(const Member& member);
// Returns the number of committed entries that the member has not applied.
uint64_t LagOf(const MemberState& state, const ClusterView& view);
// Returns the free space of the member's fullest disk, if it is known.
std::optional<uint64_t> FreeDiskOf(const MemberState& state);
// Returns true if `certificate` is an expired CA whose bundle also has a valid one, as it does
// after a rotation.
bool IsRetiredCa(const Certificate& certificate, const MemberState& state, int64_t now);
// Returns the time at which the first of the member's certificates expires, except for retired CAs.
std::optional<int64_t> FirstExpiryOf(const MemberState& state, int64_t now);
// Returns the member whose figures describe the backup best, or null if no member has a backup.
const Member* BackupReporterOf(const ClusterView& view);
// Returns the figures of that member. If it knows of no restore drill, as in an earlier release,
// the drills come from another member on its timeline. REQUIRES: `reporter` is that member.
BackupState ClusterBackupOf(const ClusterView& view, const Member& reporter);

}  // namespace kvorum::health
