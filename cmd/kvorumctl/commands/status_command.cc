#include "cmd/kvorumctl/commands/status_command.h"

#include <chrono>

#include "cmd/kvorumctl/status/report.h"
#include "cmd/kvorumctl/status/survey.h"
#include "features/health/diagnosis.h"
#include "features/health/json_report.h"

namespace kvorum::ctl {

cli::Ending RunStatus(const OnlineInvocation& online) {
  StatusOr<health::ClusterView> view = SurveyCluster(online.client);
  if (!view.ok()) return cli::ErrorEnding(view.status(), kExitBadConnection);
  const WallTime now = online.context.clock->WallNow();
  view->now = std::chrono::floor<std::chrono::seconds>(now.time_since_epoch()).count();
  const health::Findings findings = Diagnose(*view);
  *online.context.out << (online.format == OutputFormat::kJson ? StatusJson(*view, findings)
                                                               : StatusText(*view, findings));
  const health::Severity worst = WorstOf(findings);
  if (worst == health::Severity::kNotice) return {};
  return {.code = worst == health::Severity::kWarning ? kExitWarning : kExitCritical};
}

}  // namespace kvorum::ctl
