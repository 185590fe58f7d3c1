#include "features/audit/audit_check.h"

#include <algorithm>

#include "base/log/log.h"
#include "base/strings.h"

namespace kvorum::audit {

std::string AuditCheck::Problem(const Observation& observed) const {
  if (observed.stalled) return StrCat("The disk of ", path_, " has stalled.");
  if (observed.free_bytes < kFreeBytesMin) return StrCat("The disk of ", path_, " is full.");
  const bool outdated = absl::IsResourceExhausted(observed.error) && was_full_ &&
                        !observed.out_of_inodes && samples_since_failure_ == kNoSpaceSamples;
  if (observed.error.ok() || outdated) return "";
  return StrCat("The last write failed: ", observed.error.message(), ".");
}

void AuditCheck::Sample(const Observation& observed) {
  const bool failed_again = std::exchange(failures_, observed.failures) != observed.failures;
  samples_since_failure_ = failed_again ? 0 : std::min(samples_since_failure_ + 1, kNoSpaceSamples);
  was_full_ = observed.free_bytes < kFreeBytesMin || observed.out_of_inodes ||
              (was_full_ && !observed.error.ok());
  const std::string problem = Problem(observed);
  if (std::exchange(problem_, problem) == problem) return;
  if (problem.empty()) {
    LOG_INFO("the disk of the audit log has recovered", {"path", path_});
    return conditions_.Clear(server::ConditionType::kAuditFailing);
  }
  LOG_WARN("the audit log cannot be written", {"path", path_}, {"reason", problem});
  conditions_.Raise(
      {.type = server::ConditionType::kAuditFailing, .members = {self_}, .detail = problem});
}

}  // namespace kvorum::audit
