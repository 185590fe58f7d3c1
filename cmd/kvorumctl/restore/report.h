#pragma once
// The output of restore-keys.

#include <string>

#include "cmd/kvorumctl/restore/plan.h"

namespace kvorum::ctl::restore {

// Lists the differences and sums them up. Unless `complete`, long lists are cut short.
std::string PlanText(const Plan& plan, bool complete);
// Lists the keys that were skipped while `plan` was applied, and sums up the writes.
std::string ResultText(const Plan& plan);
// Returns a phrase such as "3 created, 0 reverted, 1 deleted".
std::string WrittenText(const Plan& plan);
std::string PlanJson(const Plan& plan, bool dry_run);

}  // namespace kvorum::ctl::restore
