#pragma once
// The rules that find doubtful settings (doubts.h).

#include <string>
#include <vector>

#include "cmd/kvorum/flags/flag_values.h"
#include "features/health/doubts.h"

namespace kvorum::flags {

// Examines the values in effect, and the repetitions that they have replaced.
// REQUIRES: `values` is validated.
void DoubtValues(const FlagValues& values, health::Doubts* doubts);

// Reports own flags and variables that the configuration file with the values `file` displaces.
// Reads `environment` into `flags` for the comparison.
void DoubtSettingsBesideFile(FlagValues* flags, const std::vector<std::string>& environment,
                             const FlagValues& file, health::Doubts* doubts);

// Reports variables such as KVORUM_AUDIT_LOG, which kvorum does not read.
void DoubtVariableNames(const std::vector<std::string>& environment, const FlagValues& values,
                        health::Doubts* doubts);

}  // namespace kvorum::flags
