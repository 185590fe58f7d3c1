#pragma once
// The output of `kvorumctl history`. docs/kvorumctl.md#history describes both formats.

#include <string>

#include "cmd/kvorumctl/history/join.h"

namespace kvorum::ctl::history {

std::string HistoryText(const History& history);
std::string HistoryJson(const History& history);

}  // namespace kvorum::ctl::history
