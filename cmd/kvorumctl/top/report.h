#pragma once
// The output of `kvorumctl top`. docs/kvorumctl.md#top describes both formats.

#include <string>

#include "base/clock.h"
#include "cmd/kvorumctl/top/rates.h"

namespace kvorum::ctl::top {

std::string RatesText(const ClusterRates& cluster, WallTime time);
// Like RatesText, but shortens the longest tables until the text has at most `lines` lines, or each
// table has one row.
std::string FittedRatesText(ClusterRates cluster, WallTime time, int lines);
// Returns one line.
std::string RatesJson(const ClusterRates& cluster, WallTime time);

}  // namespace kvorum::ctl::top
