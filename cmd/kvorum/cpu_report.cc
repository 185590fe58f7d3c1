#include "cmd/kvorum/cpu_report.h"

#include <cstdint>
#include <string>

#include "base/log/log.h"
#include "base/metrics/metrics.h"
#include "base/strings.h"
#include "base/threads/cpu_budget.h"

namespace kvorum {

void ReportCpuBudget() {
  const CpuLimits& limits = ProcessCpuLimits();
  if (!limits.gomaxprocs.empty() && !ParseGomaxprocs(limits.gomaxprocs)) {
    LOG_WARN("ignoring GOMAXPROCS because it is not a positive 32-bit integer",
             {"gomaxprocs", limits.gomaxprocs});
  }
  const std::string quota = limits.quota ? StrCat(*limits.quota) : "unlimited";
  LOG_INFO("determined the CPU budget", {"cpu-budget", CpuBudget()},
           {"affinity-cpus", limits.affinity}, {"cgroup-quota", quota},
           {"gomaxprocs", limits.gomaxprocs});
  metrics::Default()
      .AddGauge("kvorum_cpu_budget",
                "The number of CPUs for which the event loops and thread pools are sized.")
      .Set(static_cast<int64_t>(CpuBudget()));
}

}  // namespace kvorum
