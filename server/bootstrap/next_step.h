#pragma once
// Appends the operator's next step to the error of a failed start. An error gets at most one.

#include <string>
#include <string_view>

#include "base/status.h"
#include "server/datadir/data_paths.h"

namespace kvorum::server {

Status Advise(const Status& status, std::string_view next_step);
// Appends the step that the error's code implies, if any.
Status WithNextStep(const Status& status, const DataPaths& paths);
// Returns the advice for a damaged directory.
std::string RecoverySteps(const DataPaths& paths);

}  // namespace kvorum::server
