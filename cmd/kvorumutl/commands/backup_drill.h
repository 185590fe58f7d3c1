#pragma once
// The restore drill, `backup verify --record`. It verifies the timelines that may be in use, and
// records each start and result in the target (features/backup/catalog/drills.h).
//
// Once the timelines are listed, every error is recorded, such as an unreadable key file. An
// interrupted drill records no result, like a killed one. A result that cannot be recorded fails
// the command.

#include <functional>
#include <string>

#include "cmd/cli/command.h"
#include "cmd/kvorumutl/commands/backup_session.h"
#include "features/backup/restore/verify.h"

namespace kvorum::utl {

struct DrillSteps {
  // Verifies one timeline with the opened session.
  std::function<StatusOr<backup::Verified>(const std::string& timeline)> verify;
  std::function<cli::Ending(const std::string& timeline, const backup::Verified&)> print;
};

// REQUIRES: `session` has not been opened.
cli::Ending RunDrill(BackupSession& session, const DrillSteps& steps,
                     const cli::Invocation& invocation, const cli::CommandContext& context);

}  // namespace kvorum::utl
