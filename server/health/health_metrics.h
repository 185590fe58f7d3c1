#pragma once
// Exports a member's conditions and its view of the cluster's size, for the alerts that
// docs/health.md lists.

#include <vector>

#include "base/metrics/metrics.h"
#include "base/types.h"
#include "server/conditions.h"
#include "server/member.h"

namespace kvorum::server {

// Every series exists from the start, with the value 0 while nothing is wrong.
void CollectHealth(const Conditions& conditions, MemberId self,
                   const std::vector<MemberInfo>& members, metrics::Samples* samples);

}  // namespace kvorum::server
