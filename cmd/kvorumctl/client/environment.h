#pragma once
// Sets global flags from ETCDCTL_* variables. Follows etcd pkg/flags SetPflagsFromEnv.

#include <ostream>
#include <string>
#include <vector>

#include "base/status.h"
#include "cmd/cli/command.h"

namespace kvorum::ctl {

// Returns the invocation's flags, with each global flag set from its variable unless that is empty.
// The variable of --dial-timeout is ETCDCTL_DIAL_TIMEOUT. Unknown variables cause a line on
// `warnings`. Returns InvalidArgument if a flag and its variable are both present, and for an
// invalid value, which etcdctl silently replaces with zero.
StatusOr<cli::FlagValues> ApplyEnvironment(const cli::Invocation& invocation,
                                           const std::vector<std::string>& environment,
                                           std::ostream& warnings);

}  // namespace kvorum::ctl
