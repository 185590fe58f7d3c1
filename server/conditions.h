#pragma once
// Conditions is the set of faults that a member has currently detected in itself or in its cluster.
//
// It is the one path by which a component reports that data, redundancy or availability is at risk.
// Each type has a row in the catalog of faults (features/health/catalog.cc), and so appears in
// `kvorumctl status`, the console, a metric and an alert. The component that detects the fault
// writes the server log line, and clears the condition when the fault is over.
//
// All methods are thread-safe and do no I/O. The mutex is a leaf lock.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "base/types.h"

namespace kvorum::server {

enum class ConditionType {
  // The data or WAL directory was deleted or replaced. The subject is "data", "wal" or "snap".
  kDirectoryLost,
  // A member has bootstrapped again on an empty directory. The subject names the peer concerned.
  kDirectoryChanged,
  // A write or sync has not completed in time. The subject is "data", "wal" or "snap".
  kDiskStalled,
  // Members have different states at the same Raft index.
  kStateDiverged,
  // This member has lost entries that it acknowledged, and does not vote until it has caught up.
  kEntriesLost,
  // Two processes use one member ID. The subject is that ID in hex.
  kDuplicateMember,
  // The audit log cannot be written.
  kAuditFailing,
  // The process stays at its memory limit, and so rejects puts.
  kMemoryLimit,
  // Writes to a disk fail with an error other than a lack of space. The subject is "data",
  // "wal", "snap" or kNoAccessSubject.
  kDiskFailing,
  // This member has no working connection to a peer. The subject is the peer's ID in hex.
  kPeerUnreachable,
  // This leader repeatedly fails to send a snapshot. The subject is the recipient's ID in hex.
  kSnapshotFailing,
  // Raft reaches a peer, but requests for /kvorum/* do not. The subject is the peer's ID in hex.
  kPeerRequestsFailing,
  // An advertised peer URL reaches this member, but none of those in the membership does.
  kPeerUrlOutdated,
  // This member has been much slower than a peer for some time. The subject is "cpu", "disk" or
  // "link", or "leadership" for the reason why a starved leader stays.
  kMemberSlow,
  // A setting leaves a protection without effect. The subject begins with the flag.
  kSettingIneffective,
  // The marker files that reveal a reverted upgrade cannot be written.
  kUpgradeUnguarded,
  // The bbolt file that the member maintains is missing, or cannot be refreshed.
  kSnapDbStale,
  // A key pair or CA bundle, or a CRL, cannot be loaded. The subject is the path. These files
  // belong to the process, so the two types are derived from tls::FileStatuses instead of raised.
  kTlsReloadFailing,
  kCrlUnusable,
};

// The subject of kDiskFailing while the process has lost access to a directory. Its open files
// still work, and all members may be affected at once, so this must not count as a failed disk.
inline constexpr char kNoAccessSubject[] = "access";

// Returns all types.
std::vector<ConditionType> ConditionTypes();

// Returns the name in Describe, metrics and probes, such as "disk_stalled".
const char* ConditionName(ConditionType type);

// Returns true if the type has a metric of its own instead of a series of kvorum_health_condition.
bool HasOwnMetric(ConditionType type);

struct Condition {
  ConditionType type = ConditionType::kDirectoryLost;
  // Distinguishes several conditions of one type. May be empty.
  std::string subject;
  // The members at fault, which need not include the reporter. Empty if they are unknown.
  std::vector<MemberId> members;
  // The evidence, as one sentence for operators. It contains no key or value.
  std::string detail;
};

class Conditions {
 public:
  // Adds the condition, or replaces the one with the same type and subject.
  void Raise(Condition condition);
  // Does nothing if there is no such condition.
  void Clear(ConditionType type, const std::string& subject = "");
  bool Has(ConditionType type, const std::string& subject) const;
  // Returns true if the type is active with any subject.
  bool HasAny(ConditionType type) const;
  // Returns the conditions, ordered by type and subject.
  std::vector<Condition> Active() const;

 private:
  mutable absl::Mutex mutex_;
  std::map<std::pair<ConditionType, std::string>, Condition> active_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace kvorum::server
