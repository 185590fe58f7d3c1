#pragma once
// ValueScanner completes the digest of a newly opened store, by reading the large values that
// Store::Open has skipped (mvcc/store/key_digest.h). It works half of the time, like a compaction,
// and does nothing while the cluster has a single member.
//
// Damage that it finds is reported as ConditionType::kStateDiverged. The member does not exit,
// because it would exit again at every start, although no client may ever read those records.
//
// Threads: Step runs on the `maintenance` thread and may block.

#include <functional>
#include <memory>
#include <utility>

#include "base/clock.h"
#include "server/conditions.h"
#include "server/membership/membership.h"
#include "server/stages/job_stage.h"
#include "server/state/store_slot.h"

namespace kvorum::server {

class ValueScanner final : public Job {
 public:
  // Everything must outlive the scanner.
  struct Deps {
    const Clock* clock = nullptr;
    Duration interval;  // Between checks for a new store, and between retries.
    const StoreSlot* store = nullptr;
    const Membership* membership = nullptr;
    Conditions* conditions = nullptr;
    // Makes the apply stage record the completed digest, even if no entry follows.
    std::function<void()> request_commit;
  };
  explicit ValueScanner(Deps deps) : deps_(std::move(deps)) {}

  TimePoint Step(TimePoint now) override;

 private:
  void ReportDamage(const Status& status);

  const Deps deps_;
  std::weak_ptr<mvcc::Store> scanned_;  // The store that the next two fields describe.
  bool damaged_ = false;
  bool failing_ = false;  // True if the last read has failed.
};

}  // namespace kvorum::server
