#include "features/maintenance/auto_maintenance.h"

#include <algorithm>
#include <atomic>
#include <string>
#include <string_view>

#include "base/log/log.h"
#include "base/metrics/metrics.h"

namespace kvorum::maintenance {
namespace {

// Counts the results of one kind of action.
class MaintenanceCounters {
 public:
  explicit MaintenanceCounters(const std::string& action)
      : successes_(Register(action, "success")), failures_(Register(action, "failure")) {}
  void Count(bool ok) const { (ok ? successes_ : failures_).Add(); }

 private:
  static metrics::Counter& Register(const std::string& action, const std::string& result) {
    return metrics::Default().AddCounter("kvorum_auto_maintenance_actions_total",
                                         "The number of actions taken by --auto-maintenance.",
                                         {{"action", action}, {"result", result}});
  }

  metrics::Counter& successes_;
  metrics::Counter& failures_;
};

const MaintenanceCounters kAutoCompactions("compact");
const MaintenanceCounters kAutoDefragmentations("defragment");
const MaintenanceCounters kAutoDisarms("disarm");

std::string_view DescribeDefragmentReason(DefragmentPolicy::Reason reason) {
  switch (reason) {
    case DefragmentPolicy::Reason::kUnusedSpace:
      return "at least half of the database is unused";
    case DefragmentPolicy::Reason::kNearQuota:
      return "the database is close to its quota";
    case DefragmentPolicy::Reason::kDiskFull:
      return "the disk is full";
    case DefragmentPolicy::Reason::kAlarm:
      break;
  }
  return "a NOSPACE alarm is active";
}

// Returns the reason for which the alarm persists, and the remedy.
std::string_view DescribeDisarmObstacle(const DisarmVerdict& verdict) {
  switch (verdict.kind) {
    case DisarmVerdict::Kind::kFull:
      return "the member's keys and history are too close to its quota; delete keys and compact, "
             "set or shorten --auto-compaction-retention, or raise --quota-backend-bytes";
    case DisarmVerdict::Kind::kUnsupported:
      return "the member is etcd or an earlier kvorum and does not report its size; run "
             "'etcdctl defrag' on it, and then 'etcdctl alarm disarm'";
    case DisarmVerdict::Kind::kUnreachable:
      return "the member is unreachable, so its size is unknown; start or remove it, or run "
             "'etcdctl alarm disarm'";
    case DisarmVerdict::Kind::kFragmented:
      return verdict.member.response.value.reclaims_space
                 ? "the member has not finished its defragmentation; see its server log"
                 : "the member runs without --auto-maintenance; run 'etcdctl defrag' on it";
    case DisarmVerdict::Kind::kLagging:
    case DisarmVerdict::Kind::kClear:
      break;
  }
  return "the member has not yet applied all writes; see its server log";
}

void LogDisarmObstacle(const DisarmVerdict& verdict) {
  constexpr std::string_view kMessage = "auto-maintenance cannot clear the NOSPACE alarm yet";
  const std::string member = HexId(verdict.member.id);
  const std::string_view reason = DescribeDisarmObstacle(verdict);
  if (verdict.member.response.error != server::Error::kOk) {
    LOG_WARN(kMessage, {"member-id", member}, {"reason", reason});
    return;
  }
  const server::peer::SpaceReport& report = verdict.member.response.value;
  LOG_WARN(kMessage, {"member-id", member}, {"reason", reason},
           {"db-size-bytes", report.size_bytes}, {"db-size-in-use-bytes", report.in_use_bytes},
           {"quota-size-bytes", report.quota_bytes});
}

}  // namespace

template <typename T>
class AutoMaintenance::Pending {
 public:
  // Must be called at most once.
  void Set(T value) {
    value_ = std::move(value);
    arrived_.store(true, std::memory_order_release);
  }
  // Returns null until Set has been called.
  const T* Get() const { return arrived_.load(std::memory_order_acquire) ? &value_ : nullptr; }

 private:
  T value_{};
  std::atomic<bool> arrived_ = false;
};

server::OnDone AutoMaintenance::Action::Begin(TimePoint now) {
  result = std::make_shared<Pending<server::Error>>();
  began = now;
  return [pending = result](server::Error error) { pending->Set(error); };
}

std::optional<server::Error> AutoMaintenance::Action::TakeResult() {
  const server::Error* const arrived = result == nullptr ? nullptr : result->Get();
  if (arrived == nullptr) return std::nullopt;
  const server::Error error = *arrived;
  result.reset();
  return error;
}

TimePoint AutoMaintenance::Step(TimePoint now) {
  // The sizes are meaningless while the store is being replaced by a snapshot.
  const std::shared_ptr<mvcc::Store> store = deps_.store->GetReadable();
  if (store == nullptr || !deps_.ready()) return now + kBusyInterval;
  const int64_t quota = deps_.config->quota_backend_bytes;
  const SpaceState space{.size_bytes = store->size_bytes(),
                         .in_use_bytes = store->size_in_use_bytes(),
                         .quota_bytes = server::EffectiveQuotaBytes(quota),
                         .alarm = deps_.alarms->Any(etcdserverpb::NOSPACE),
                         .disk_full = deps_.lacks_space()};
  StepCompaction(space, store->compacted_revision(), now);
  StepDefragmentation(space, now);
  StepDisarm(space, now);
  if (space.alarm || compaction_.result || defragmentation_.result ||
      space.in_use_bytes != last_in_use_bytes_) {
    busy_until_ = now + kIdleInterval;
  }
  last_in_use_bytes_ = space.in_use_bytes;
  return now + (now < busy_until_ ? kBusyInterval : kIdleInterval);
}

void AutoMaintenance::StepCompaction(const SpaceState& space, Revision compacted, TimePoint now) {
  if (const std::optional<server::Error> error = compaction_.TakeResult()) {
    // A client or the regular schedule may have compacted the revision first.
    const bool ok = error == server::Error::kOk || error == server::Error::kCompacted;
    compaction_policy_.OnFinished(ok, space.in_use_bytes, now);
    kAutoCompactions.Count(ok);
    if (!ok) LOG_WARN("auto-maintenance failed to compact", {"error", server::TextOf(*error)});
  }
  if (deps_.compactor == nullptr || compaction_.result) return;
  if (!compaction_policy_.Decide(space, now) || !deps_.leads()) return;
  if (deps_.alarms->Any(etcdserverpb::CORRUPT)) return;  // The request would be rejected.
  const std::optional<Revision> boundary = deps_.compactor->RetentionBoundary(now);
  if (!boundary || *boundary <= compacted) return;
  LOG_INFO("auto-maintenance is compacting history that is older than the retention",
           {"revision", boundary->value()}, {"db-size-in-use-bytes", space.in_use_bytes},
           {"quota-size-bytes", space.quota_bytes});
  etcdserverpb::InternalRaftRequest request;
  request.mutable_compaction()->set_revision(boundary->value());
  deps_.propose(std::move(request), compaction_.Begin(now));
}

void AutoMaintenance::StepDefragmentation(const SpaceState& space, TimePoint now) {
  if (const std::optional<server::Error> error = defragmentation_.TakeResult()) {
    const bool ok = error == server::Error::kOk;
    defragment_policy_.OnFinished(ok, now - defragmentation_.began, now);
    kAutoDefragmentations.Count(ok);
    if (!ok) LOG_WARN("auto-maintenance failed to defragment", {"error", server::TextOf(*error)});
  }
  if (defragmentation_.result) return;
  const auto reason = defragment_policy_.Decide(space, Rank(), now);
  if (!reason) return;
  LOG_INFO("auto-maintenance is defragmenting the database",
           {"reason", DescribeDefragmentReason(*reason)}, {"db-size-bytes", space.size_bytes},
           {"db-size-in-use-bytes", space.in_use_bytes}, {"quota-size-bytes", space.quota_bytes});
  deps_.defragment(defragmentation_.Begin(now));
}

size_t AutoMaintenance::Rank() const {
  size_t rank = 0;
  for (const server::MemberInfo& member : deps_.membership->Members()) {
    if (member.id < deps_.membership->self()) ++rank;
  }
  return rank;
}

void AutoMaintenance::StepDisarm(const SpaceState& space, TimePoint now) {
  FinishDisarm();
  if (!space.alarm) {
    alarm_index_.reset();
    query_ = {};
    return;
  }
  if (!disarms_.empty()) return;
  if (!alarm_index_) {
    alarm_index_ = deps_.applied();
    next_report_ = now + kFirstReportDelay;
  }
  if (now < next_poll_) return;
  const std::optional<std::vector<MemberSpace>> members = PollMembers(space);
  if (!members) return;
  next_poll_ = now + kPollInterval;
  const DisarmVerdict verdict = DecideDisarm(*members, *alarm_index_);
  if (verdict.kind == DisarmVerdict::Kind::kClear) {
    // If a new alarm follows before the next Step, it is not mistaken for this one.
    alarm_index_.reset();
    if (verdict.member.id == deps_.membership->self()) BeginDisarm(now);
  } else if (now >= next_report_) {
    next_report_ = now + kReportInterval;
    LogDisarmObstacle(verdict);
  }
}

std::optional<std::vector<MemberSpace>> AutoMaintenance::PollMembers(const SpaceState& space) {
  std::optional<server::PeerMap> facts =
      query_.Poll(*deps_.peers, server::peer::Topic::kSpace, deps_.config->request_timeout());
  if (!facts) return std::nullopt;
  (*facts)[deps_.membership->self()].space = {.value = {.size_bytes = space.size_bytes,
                                                        .in_use_bytes = space.in_use_bytes,
                                                        .quota_bytes = space.quota_bytes,
                                                        .applied = deps_.applied(),
                                                        .reclaims_space = true}};
  std::vector<MemberSpace> members;
  for (const server::MemberInfo& member : deps_.membership->Members()) {
    const auto& response = (*facts)[member.id].space;
    // A member that has never published its client URLs has no database.
    if (member.client_urls.empty() && response.error != server::Error::kOk) continue;
    members.push_back({.id = member.id, .response = response});
  }
  return members;
}

void AutoMaintenance::BeginDisarm(TimePoint now) {
  for (const etcdserverpb::AlarmMember& alarm : deps_.alarms->Get(etcdserverpb::NOSPACE)) {
    if (disarms_.size() == kMaxConcurrentDisarms) break;  // The next poll clears more.
    etcdserverpb::InternalRaftRequest request;
    request.mutable_alarm()->set_action(etcdserverpb::AlarmRequest::DEACTIVATE);
    request.mutable_alarm()->set_memberid(alarm.memberid());
    request.mutable_alarm()->set_alarm(etcdserverpb::NOSPACE);
    Action& action = disarms_.emplace_back(MemberId(alarm.memberid()), Action()).second;
    deps_.propose(std::move(request), action.Begin(now));
  }
}

void AutoMaintenance::FinishDisarm() {
  for (auto& [member, action] : disarms_) {
    const std::optional<server::Error> error = action.TakeResult();
    if (!error) continue;
    kAutoDisarms.Count(error == server::Error::kOk);
    if (error == server::Error::kOk) {
      LOG_INFO("auto-maintenance cleared the NOSPACE alarm; every member is below its quota",
               {"alarm-member-id", HexId(member)});
    } else {
      LOG_WARN("auto-maintenance failed to clear the NOSPACE alarm",
               {"alarm-member-id", HexId(member)}, {"error", server::TextOf(*error)});
    }
  }
  std::erase_if(disarms_, [](const auto& disarm) { return disarm.second.result == nullptr; });
}

}  // namespace kvorum::maintenance
