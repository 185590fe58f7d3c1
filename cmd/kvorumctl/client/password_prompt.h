#pragma once
// Asks the user for a password.

#include <string>

#include "base/status.h"

namespace kvorum::ctl {

// Returns the next line of stdin. If stdin is a terminal, prompts on stderr and disables the echo.
// Call it before starting threads, because it handles signals.
StatusOr<std::string> PromptForPassword();

}  // namespace kvorum::ctl
