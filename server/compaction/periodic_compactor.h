#pragma once
// PeriodicCompactor keeps the history of the last `period`. See auto_compactor.h.

#include "server/compaction/auto_compactor.h"

namespace kvorum::server {

class PeriodicCompactor : public AutoCompactor {
 public:
  // REQUIRES: period > 0.
  PeriodicCompactor(Duration period, Deps deps);

  std::optional<Revision> RetentionBoundary(TimePoint now) const override;

 protected:
  TimePoint Sample(TimePoint now) override;
  void LogStarting(Revision revision) const override;
  void LogDone(Revision revision, Duration took) const override;
  void LogFailed(Revision revision, Error error) const override;

 private:
  const Duration period_;
  const Duration step_;  // Time between samples.
  TimePoint sample_at_ = TimePoint::min();
};

}  // namespace kvorum::server
