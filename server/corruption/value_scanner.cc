#include "server/corruption/value_scanner.h"

#include "base/log/log.h"
#include "base/strings.h"

namespace kvorum::server {
namespace {

constexpr char kDamagedBackendSubject[] = "backend";

}  // namespace

TimePoint ValueScanner::Step(TimePoint now) {
  const std::shared_ptr<mvcc::Store> store = deps_.store->GetWeak().lock();
  if (store == nullptr) return now + deps_.interval;  // It has just been replaced.
  if (store != scanned_.lock()) {
    scanned_ = store;
    damaged_ = failing_ = false;
    deps_.conditions->Clear(ConditionType::kStateDiverged, kDamagedBackendSubject);
  }
  if (damaged_ || store->digest_complete() || deps_.membership->member_count() < 2) {
    return now + deps_.interval;
  }
  const TimePoint began = deps_.clock->Now();
  const Status status = store->HashUnreadRows();
  if (absl::IsDataLoss(status)) {
    ReportDamage(status);
  } else if (!status.ok() && !failing_) {
    LOG_WARN("failed to read values for the state digest; will retry", {"error", status});
  }
  failing_ = !status.ok();
  if (failing_) return now + deps_.interval;
  if (store->digest_complete()) {
    LOG_INFO("finished reading values for the state digest");
    deps_.request_commit();
  }
  return AfterPause(*deps_.clock, began);
}

void ValueScanner::ReportDamage(const Status& status) {
  damaged_ = true;
  const MemberId self = deps_.membership->self();
  deps_.conditions->Raise(
      {.type = ConditionType::kStateDiverged,
       .subject = kDamagedBackendSubject,
       .members = {self},
       .detail =
           StrCat("Member ", HexId(self),
                  " cannot read all of its values, because its RocksDB backend is damaged.")});
  LOG_ERROR("found damaged records while reading values for the state digest", {"error", status},
            {"advice", "see docs/corruption.md"});
}

}  // namespace kvorum::server
