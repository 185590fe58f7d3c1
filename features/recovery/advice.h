#pragma once
// The commands that `kvorumutl recover-quorum` advises. Each is on a line that begins with two
// spaces, and can be pasted into a shell.

#include <string>

#include "features/recovery/backup_witness.h"
#include "features/recovery/comparison.h"
#include "server/config.h"

namespace kvorum::recovery {

// Returns the steps that replace the survivor `self` with the end of `listing`, and keep its data.
std::string HowToRestore(const server::Config& config, const server::MemberInfo& self,
                         const BackupWitness& backup, const server::BackupListing& listing,
                         uint64_t bump_revision);

// Returns the steps that add the other members of `former` to the recovered member `self` again.
std::string HowToRegrow(const server::Config& config, const server::MemberInfo& self,
                        const Comparison& former);

}  // namespace kvorum::recovery
