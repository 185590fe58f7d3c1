#include "server/compaction/revision_compactor.h"

#include <utility>

#include "base/log/log.h"
#include "server/wait/internal_call.h"

namespace kvorum::server {

RevisionCompactor::RevisionCompactor(int64_t retention, Deps deps)
    : AutoCompactor(std::move(deps),
                    {.compacted = kInterval, .failed = kInterval, .nothing_expired = kInterval}),
      retention_(retention) {}

std::optional<Revision> RevisionCompactor::RetentionBoundary(TimePoint) const {
  const Revision boundary(deps().revision().value() - retention_);
  if (boundary <= Revision(0)) return std::nullopt;
  return boundary;
}

void RevisionCompactor::LogStarting(Revision revision) const {
  LOG_INFO("starting auto revision compaction", {"revision", revision.value()},
           {"revision-compaction-retention", retention_});
}

void RevisionCompactor::LogDone(Revision revision, Duration took) const {
  LOG_INFO("completed auto revision compaction", {"revision", revision.value()},
           {"revision-compaction-retention", retention_}, {"took", took});
}

void RevisionCompactor::LogFailed(Revision revision, Error error) const {
  LOG_WARN("failed auto revision compaction", {"revision", revision.value()},
           {"revision-compaction-retention", retention_}, {"retry-interval", kInterval},
           {"error", TextOf(error)});
}

}  // namespace kvorum::server
