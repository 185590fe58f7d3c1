#include "base/threads/cpu_budget.h"

#include <sched.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cmath>
#include <cstdint>
#include <cstdlib>

#include "base/parse_number.h"
#include "base/threads/cgroup_quota.h"

namespace kvorum {
namespace {

size_t CountAffinityCpus() {
  // The call fails if the mask is smaller than the kernel's, which can exceed one cpu_set_t.
  std::array<cpu_set_t, 64> mask = {};
  if (sched_getaffinity(getpid(), sizeof(mask), mask.data()) != 0) return 1;
  return static_cast<size_t>(CPU_COUNT_S(sizeof(mask), mask.data()));
}

CpuLimits ReadCpuLimits() {
  const char* const gomaxprocs = std::getenv("GOMAXPROCS");
  return {.affinity = CountAffinityCpus(),
          .quota = ReadCgroupCpuQuota(),
          .gomaxprocs = gomaxprocs == nullptr ? "" : gomaxprocs};
}

}  // namespace

size_t CpuLimits::Budget() const {
  size_t cpus = affinity;
  if (quota && *quota < static_cast<double>(cpus)) cpus = static_cast<size_t>(std::ceil(*quota));
  return std::clamp<size_t>(ParseGomaxprocs(gomaxprocs).value_or(cpus), 1, kMaxCpuBudget);
}

const CpuLimits& ProcessCpuLimits() {
  static const CpuLimits& limits = *new CpuLimits(ReadCpuLimits());
  return limits;
}

size_t CpuBudget() {
  static const size_t budget = ProcessCpuLimits().Budget();
  return budget;
}

std::optional<size_t> ParseGomaxprocs(std::string_view text) {
  if (text.starts_with('+')) text.remove_prefix(1);
  const int32_t value = ParseNumber<int32_t>(text).value_or(0);
  if (value <= 0) return std::nullopt;
  return static_cast<size_t>(value);
}

}  // namespace kvorum
