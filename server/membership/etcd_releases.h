#pragma once
// The entries that older etcd releases apply differently from etcd 3.7.4 and kvorum, and the patch
// releases in which each difference ended. docs/design/mixed-clusters.md describes the table.
//
// In nearly every case, kvorum rejects an entry that the older release applies.
// server/apply/older_requests.h recognizes such entries.

#include <optional>
#include <string>
#include <string_view>

#include "base/release.h"

namespace kvorum::server {

// The first three are ordered: a release that has one of them also has the later ones.
enum class ReleaseDifference {
  kNestedTxn,             // Nested txns need no permission.
  kPutInTxn,              // `prev_kv` and the lease of a put in a txn need no permission.
  kRangeInTxn,            // Only the proposer checks the ranges of a txn that writes.
  kPermissionsInAlarm,    // No permission is checked after an alarm was raised.
  kEmptyPermissionRange,  // A permission with an empty range can be granted.
  kLearnerUpdate,         // `member update` lists a learner as a voter.
  kNestedPutInAlarm,      // The NOSPACE alarm does not reject a put in a nested txn.
  kOverlappingAlarms,     // Of two active alarm types, at most the later one is enforced.
};

// Parses a server version such as "3.5.16" or "3.6.0-rc.1", including the patch number.
std::optional<Release> ParseServerVersion(std::string_view version);

// Returns true if etcd `release` has the difference. Pass patch 0 if only the minor is known.
bool HasDifference(const Release& release, ReleaseDifference difference);

// Returns what the older releases do, as a clause that follows "etcd 3.5.16 ".
std::string_view Explain(ReleaseDifference difference);

// The properties of a cluster's data that make a difference foreseeable.
struct ClusterUsage {
  bool auth_enabled = false;
  std::string write_only_user;  // A user that may write a key without reading it, if any.
};

// Returns the reason and the remedy if ordinary requests could make kvorum diverge from a member
// that runs `release`, or nullopt if the two may share the cluster.
std::optional<std::string> ForeseeDifference(const Release& release, const ClusterUsage& usage);

// Returns the reason and the route that works if kvorum cannot share any cluster with `release`.
std::optional<std::string> RefuseRelease(const Release& release);

}  // namespace kvorum::server
