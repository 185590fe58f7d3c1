#pragma once
// Plans the restore of a Kubernetes namespace.
//
// The garbage collector deletes an object whose owner is missing, so the plan has stages: first the
// Namespace object, and then owners before their dependents. An object whose value is unreadable,
// or whose owner is not among the readable objects, follows the others in the order of creation.

#include "base/status.h"
#include "cmd/kvorumctl/restore/cluster.h"
#include "cmd/kvorumctl/restore/key_set.h"
#include "cmd/kvorumctl/restore/plan.h"

namespace kvorum::ctl::restore {

// Fails if `source` lacks the namespace, or if the namespace is terminating there. `history` is the
// cluster from which `source` was read, or null for a snapshot. It is searched for a revision to
// recommend.
Status CheckNamespaceSource(const KubernetesNamespace& ns, const KeySet& source, Cluster* history);

// Like MakePlan, but orders the writes, skips the Pods that have a controller, and adds warnings.
// Fails if the namespace is terminating in `current`. `source` must pass CheckNamespaceSource.
StatusOr<Plan> MakeNamespacePlan(Cluster& cluster, const KubernetesNamespace& ns, KeySet source,
                                 KeySet current, const Policy& policy);

}  // namespace kvorum::ctl::restore
