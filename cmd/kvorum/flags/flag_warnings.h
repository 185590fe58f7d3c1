#pragma once
// Warnings about flags that are deprecated, renamed, unsafe or have no effect in kvorum.

#include <vector>

#include "cmd/kvorum/flags/flag_values.h"
#include "cmd/kvorum/flags/flags.h"

namespace kvorum::flags {

void WarnOfFlags(const FlagValues& values, std::vector<LogLine>* lines);

}  // namespace kvorum::flags
