#pragma once
// RevisionCompactor keeps the last `retention` revisions. See auto_compactor.h.

#include "server/compaction/auto_compactor.h"

namespace kvorum::server {

class RevisionCompactor : public AutoCompactor {
 public:
  static constexpr Duration kInterval = std::chrono::minutes(5);

  // REQUIRES: retention > 0.
  RevisionCompactor(int64_t retention, Deps deps);

  std::optional<Revision> RetentionBoundary(TimePoint now) const override;

 protected:
  void LogStarting(Revision revision) const override;
  void LogDone(Revision revision, Duration took) const override;
  void LogFailed(Revision revision, Error error) const override;

 private:
  const int64_t retention_;
};

}  // namespace kvorum::server
