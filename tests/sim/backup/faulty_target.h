#pragma once
// FaultyTarget is the object store of a simulated cluster's continuous backup. Its calls take
// virtual time. During a fault they are slow or fail, for one node or for all, and an upload that
// has failed may still create its object. Only Exchange loses objects.

#include <cstddef>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "tests/sim/draw.h"
#include "tests/sim/scheduler/scheduler.h"
#include "tests/testing/memory_object_store.h"

namespace kvorum::sim {

class FaultyTarget {
 public:
  using Objects = std::map<std::string, std::string>;

  // `scheduler` must outlive the target, and the target must outlive its stores.
  explicit FaultyTarget(Scheduler* scheduler);

  // Returns the store for one run of the member on `node`.
  std::unique_ptr<backup::ObjectStore> Connect(size_t node);
  // Returns a store without delays or faults. A copy does not see later changes.
  backup::ObjectStore& direct() { return direct_; }
  std::unique_ptr<backup::ObjectStore> Copy();
  Objects objects() const { return bucket_->Objects(); }
  // Replaces all objects, and returns the former ones.
  Objects Exchange(Objects objects);

  // Injects one fault after another for `time`, and blocks until then.
  void InjectFaults(Duration time, size_t nodes);
  bool IsHealthyFor(size_t node) const;
  bool had_faults() const { return fault_ends_ > Duration(0); }

 private:
  class Connection;
  enum class Fault { kOutage, kFull, kStall, kSlow, kFlaky, kLostResponses, kLateUploads };
  using Call = backup::MemoryObjectStore::Call;

  // Returns the time that a call takes. No call outlasts the fault that delays it.
  Duration DrawLatency(size_t node);
  Status DrawOutcome(size_t node, Call call, const std::string& name);
  // Hides an object that was just created, for up to the rest of the fault.
  void Postpone(const std::string& name);

  Scheduler& scheduler_;
  Draw draw_;
  const Duration latency_;
  const std::shared_ptr<backup::MemoryBucket> bucket_;
  backup::MemoryObjectStore direct_;
  Fault fault_ = Fault::kOutage;
  Duration fault_ends_{0};
  std::optional<size_t> victim_;  // Unset if the fault affects all nodes.
};

}  // namespace kvorum::sim
