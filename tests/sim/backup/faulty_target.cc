#include "tests/sim/backup/faulty_target.h"

#include <algorithm>
#include <functional>
#include <iterator>
#include <utility>

#include "base/strings.h"
#include "base/threads/notification.h"
#include "tests/sim/coverage.h"
#include "tests/sim/scheduler/trace.h"

namespace kvorum::sim {
namespace {

using namespace std::chrono_literals;  // NOLINT(google-build-using-namespace)
using backup::MemoryBucket;
using backup::MemoryObjectStore;
using backup::ObjectStore;

// In the order of FaultyTarget::Fault.
constexpr const char* kTargetFaults[] = {
    "is unreachable", "is full",         "does not respond",   "is slow",
    "is flaky",       "loses responses", "stores uploads late"};

CoveragePoint target_failed("fault: backup target failed a call");
CoveragePoint target_delayed("fault: backup target delayed a call");
CoveragePoint upload_ambiguous("fault: backup target stored a failed upload");
CoveragePoint object_expired("backup: expired object deleted");

}  // namespace

class FaultyTarget::Connection final : public MemoryObjectStore {
 public:
  Connection(FaultyTarget* target, size_t node)
      : MemoryObjectStore(target->bucket_, std::bind_front(&Connection::OnCall, this)),
        target_(*target),
        node_(node) {}

  void Cancel() override {
    MemoryObjectStore::Cancel();
    interrupted_.Notify();
  }

 private:
  Status OnCall(Call call, const std::string& name) {
    const Status outcome = target_.DrawOutcome(node_, call, name);
    if (interrupted_.WaitFor(target_.DrawLatency(node_))) {
      return absl::CancelledError("the object store was cancelled");
    }
    return outcome;
  }

  FaultyTarget& target_;
  const size_t node_;
  Notification interrupted_;
};

FaultyTarget::FaultyTarget(Scheduler* scheduler)
    : scheduler_(*scheduler),
      draw_(scheduler->NewRandom()),
      latency_(draw_.OneOf<Duration>({1ms, 20ms})),
      bucket_(std::make_shared<MemoryBucket>()),
      direct_(bucket_) {}

std::unique_ptr<ObjectStore> FaultyTarget::Connect(size_t node) {
  return std::make_unique<Connection>(this, node);
}

std::unique_ptr<ObjectStore> FaultyTarget::Copy() {
  auto objects = bucket_->Objects();
  const auto copy = std::make_shared<MemoryBucket>();
  absl::MutexLock lock(&copy->mutex);
  copy->objects = std::move(objects);
  return std::make_unique<MemoryObjectStore>(copy);
}

FaultyTarget::Objects FaultyTarget::Exchange(Objects objects) {
  absl::MutexLock lock(&bucket_->mutex);
  return std::exchange(bucket_->objects, std::move(objects));
}

void FaultyTarget::InjectFaults(Duration time, size_t nodes) {
  const Duration end = scheduler_.Now() + time;
  for (;;) {
    scheduler_.Sleep(draw_.LogUniform(100ms, 6s));
    const Duration length = std::min(draw_.LogUniform(1s, 30s), end - scheduler_.Now());
    if (length <= 0s) return;
    const uint64_t kind = draw_.OneIn(3) ? 0 : draw_.Below(std::size(kTargetFaults));
    fault_ = static_cast<Fault>(kind);
    fault_ends_ = scheduler_.Now() + length;
    victim_ = draw_.OneIn(4) ? std::optional(draw_.Below(nodes)) : std::nullopt;
    scheduler_.Trace(StrCat("FAULT ", victim_ ? StrCat("n", *victim_) : "all",
                            ": the backup target ", kTargetFaults[kind], " for ",
                            FormatSeconds(length)));
    scheduler_.Sleep(length);
  }
}

bool FaultyTarget::IsHealthyFor(size_t node) const {
  return scheduler_.Now() >= fault_ends_ || victim_.value_or(node) != node;
}

Duration FaultyTarget::DrawLatency(size_t node) {
  if (IsHealthyFor(node) || (fault_ != Fault::kStall && fault_ != Fault::kSlow)) {
    return draw_.Between(0s, latency_);
  }
  target_delayed.Hit();
  // A member's clock may be slow.
  const Duration rest = (fault_ends_ - scheduler_.Now()) * 19 / 20;
  return fault_ == Fault::kStall ? rest : std::min(rest, draw_.LogUniform(50ms, 3s));
}

Status FaultyTarget::DrawOutcome(size_t node, Call call, const std::string& name) {
  const bool stored = call == Call::kCommitted;
  const bool fails =
      !IsHealthyFor(node) &&
      (fault_ == Fault::kOutage || (fault_ == Fault::kFull && call == Call::kCommit) ||
       (fault_ == Fault::kFlaky && draw_.OneIn(6)) ||
       ((fault_ == Fault::kLostResponses || fault_ == Fault::kLateUploads) && stored));
  if (stored) scheduler_.Trace(StrCat(fails ? "PUT without a response " : "PUT ", name));
  if (!fails) {
    if (call == Call::kDelete) object_expired.Hit();
    return absl::OkStatus();
  }
  (stored ? upload_ambiguous : target_failed).Hit();
  if (fault_ == Fault::kLateUploads) Postpone(name);
  return absl::UnavailableError(StrCat("the target ", kTargetFaults[static_cast<int>(fault_)]));
}

void FaultyTarget::Postpone(const std::string& name) {
  absl::MutexLock lock(&bucket_->mutex);
  std::string bytes = std::move(bucket_->objects.extract(name).mapped());
  scheduler_.world().After(draw_.Between(0s, fault_ends_ - scheduler_.Now()), "late upload",
                           [this, name, bytes = std::move(bytes)] {
                             absl::MutexLock arrival_lock(&bucket_->mutex);
                             bucket_->objects.emplace(name, bytes);
                           });
}

}  // namespace kvorum::sim
