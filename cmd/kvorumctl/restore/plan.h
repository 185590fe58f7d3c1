#pragma once
// A plan lists the differences between the source and the cluster, and what becomes of each.

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "cmd/kvorumctl/restore/key_set.h"

namespace kvorum::ctl::restore {

enum class Kind {
  kMissing,  // Only the source has the key.
  kChanged,  // The value or the lease differs.
  kNewer,    // Only the cluster has the key.
};

enum class State {
  kKept,          // The flags do not ask for a write.
  kPending,       // To be written.
  kWritten,       // Created, reverted or deleted.
  kConflict,      // Skipped, because the key has changed since it was compared.
  kLeaseExpired,  // Skipped, because the source's lease no longer exists.
  kTooLarge,      // Skipped, because its transaction exceeds a limit.
  kOwnedPod,      // Skipped, because it is a Kubernetes Pod that has a controller.
};

struct Difference {
  std::string key;
  Kind kind = Kind::kMissing;
  State state = State::kKept;
  std::string value;       // The source's value.
  int64_t lease = 0;       // The source's lease.
  int64_t guard = 0;       // The key's mod revision in the cluster, or 0 if it is missing.
  bool ambiguous = false;  // True if a write that reported no success may have taken effect.
  size_t stage = 0;        // The write starts after those of all lower stages have finished.
};

struct Policy {
  bool overwrite = false;
  bool prune = false;
};

struct Plan {
  int64_t source_revision = 0;
  int64_t current_revision = 0;
  size_t unchanged = 0;
  std::vector<Difference> differences;     // Sorted by key within each kind.
  bool is_namespace = false;               // True if it restores a Kubernetes namespace.
  std::vector<std::string> warnings = {};  // Not escaped.

  size_t Count(Kind kind) const;
  size_t Count(State state) const;
  size_t Count(Kind kind, State state) const;
};

Plan MakePlan(KeySet source, KeySet current, const Policy& policy);

}  // namespace kvorum::ctl::restore
