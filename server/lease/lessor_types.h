#pragma once
// Options and result types of Lessor.

#include <absl/container/btree_set.h>

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "base/clock.h"
#include "base/types.h"
#include "server/errors.h"

namespace kvorum::server {

// Interval between checkpoints. Only leases with more time left than this are checkpointed.
inline constexpr Duration kLeaseCheckpointInterval = std::chrono::minutes(5);

// Maximum number of a lease's keys that an event loop copies or checks without yielding.
inline constexpr size_t kLeaseKeysPerStep = 1000;

struct LessorOptions {
  int64_t min_ttl_seconds = 2;
  // An expired lease that has not been revoked is reported again after this interval. The server
  // sets it to its request timeout.
  Duration retry_interval = std::chrono::seconds(7);
  // Whether the primary schedules checkpoints (the LeaseCheckpoint feature gate).
  bool checkpoints = false;
  // Returns whether an applied checkpoint is written to the lease's record. Called for each
  // checkpoint. Null means always.
  std::function<bool()> persist_checkpoints;
};

struct LeaseGrantResult {
  Error error = Error::kOk;  // kLeaseTtlTooLarge, kLeaseExists, kLeaseNotFound (id 0)
  int64_t ttl_seconds = 0;   // The TTL actually granted.
};

struct LeaseRevokeResult {
  Error error = Error::kOk;           // kLeaseNotFound
  absl::btree_set<std::string> keys;  // The caller deletes these, in order, in the same batch.
  // Callbacks of waiting renewals. The caller invokes them after deleting the keys.
  std::vector<std::function<void()>> waiting;
};

struct LeaseRenewResult {
  enum class Outcome {
    kRenewed,       // ttl_seconds is set.
    kNotFound,      // etcd responds with a TTL of 0.
    kNotPrimary,    // The request must go to the leader.
    kExpired,       // Retry after `when_settled` is called.
    kCheckpointed,  // First commit a checkpoint of 0, then call RenewAsIs.
  };
  Outcome outcome = Outcome::kNotFound;
  int64_t ttl_seconds = 0;  // Less than the granted TTL if a checkpoint limits the renewal.
};

// This member's view of one lease.
struct LeaseInfo {
  int64_t granted_ttl_seconds = 0;
  // Truncated to whole seconds, and negative if the lease has expired. Valid only if `primary`.
  int64_t remaining_seconds = 0;
  bool primary = false;  // Whether the lessor was the primary at the time of the lookup.
  size_t key_count = 0;
  std::vector<std::string> keys;
};

// A position among the keys of a lease, initially before the first key.
struct KeyCursor {
  std::string next;
  bool done = false;
};

// The keys in [key, end).
struct KeySpan {
  std::string key;
  std::string end;
};

// A checkpoint to be proposed.
struct RemainingTtl {
  LeaseId id;
  int64_t remaining_seconds = 0;  // rounded up
};

}  // namespace kvorum::server
