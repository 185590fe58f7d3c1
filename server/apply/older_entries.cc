#include "server/apply/older_entries.h"

#include "server/apply/applier.h"
#include "server/apply/etcd_differences.h"
#include "server/apply/older_requests.h"
#include "server/apply/quota.h"
#include "server/auth/older_checks.h"
#include "server/membership/v2_store.h"

namespace kvorum::server {

void OlderEntries::OnRejected(Index index, const etcdserverpb::InternalRaftRequest& request,
                              Error error) {
  const std::optional<ReleaseDifference> difference =
      IgnoresAlarm(request, error) ? ReleaseDifference::kOverlappingAlarms
                                   : FindReleaseDifference(request, error, state_);
  if (!difference) return;
  Add({.difference = *difference,
       .index = index,
       .request = FieldNameOf(request),
       .subject = SubjectOfDifference(request),
       .changes_keys = KindOf(request) != RequestKind::kAuthChange});
}

bool OlderEntries::IgnoresAlarm(const etcdserverpb::InternalRaftRequest& request,
                                Error error) const {
  if (!enforced_alarm_ || (error != Error::kCorrupt && error != Error::kNoSpace)) return false;
  const etcdserverpb::AlarmType cause =
      error == Error::kCorrupt ? etcdserverpb::CORRUPT : etcdserverpb::NOSPACE;
  if (*enforced_alarm_ == cause || !state_.alarms().Any(cause)) return false;
  const RequestKind kind = KindOf(request);
  if (kind == RequestKind::kRange || (kind == RequestKind::kTxn && !HasWrite(request.txn()))) {
    return false;
  }
  const bool needs_space = SpaceCost(request, kind) > 0 && !HasOnlyNestedPuts(request.txn());
  if (*enforced_alarm_ == etcdserverpb::NOSPACE && needs_space) return false;
  const std::optional<Release> version = ParseMajorMinor(state_.membership().cluster_version());
  return !version || HasDifference(*version, ReleaseDifference::kOverlappingAlarms);
}

// etcd 3.5 replaces its applier when the first alarm of a type is raised or the last is disarmed.
void OlderEntries::OnAlarmChanged(const etcdserverpb::AlarmRequest& request) {
  if (request.alarm() != etcdserverpb::NOSPACE && request.alarm() != etcdserverpb::CORRUPT) return;
  const size_t active = state_.alarms().Get(request.alarm()).size();
  if (active == 0) {
    enforced_alarm_ = etcdserverpb::NONE;
  } else if (active == 1 && request.action() == etcdserverpb::AlarmRequest::ACTIVATE) {
    enforced_alarm_ = request.alarm();
  }
}

void OlderEntries::OnMemberChanged(Index index, const raftpb::ConfChange& change) {
  const Membership& membership = state_.membership();
  if (change.type() != raftpb::ConfChangeUpdateNode || !membership.allows_older_etcd()) return;
  const MemberId id(change.node_id());
  const StatusOr<ConfChangeContext> context = ContextOf(change);
  if (!context.ok() || context->member.is_learner == membership.IsLearner(id)) return;
  Add({.difference = ReleaseDifference::kLearnerUpdate,
       .index = index,
       .request = "member update",
       .subject = HexId(id),
       .changes_keys = false});
}

void OlderEntries::Add(const Finding& finding) {
  {
    absl::MutexLock lock(&mutex_);
    if (!first_) first_ = finding;
    const auto [it, is_new] =
        pending_.try_emplace(std::pair(finding.difference, finding.changes_keys), finding);
    if (!is_new) ++it->second.entries;
  }
  on_found_();
}

void OlderEntries::OnV2Request(const V2Request& request) {
  ChangeV2Data([&request](V2Data& data) { data.Apply(request); });
}

void OlderEntries::OnSnapshot(std::string_view v2_store) {
  enforced_alarm_.reset();
  StatusOr<V2Store> store = ParseV2Store(v2_store);
  if (store.ok()) ChangeV2Data([&store](V2Data& data) { data = std::move(store->data); });
}

void OlderEntries::ChangeV2Data(const std::function<void(V2Data&)>& change) {
  {
    absl::MutexLock lock(&mutex_);
    const bool was_empty = v2_data_.empty();
    change(v2_data_);
    if (!was_empty || v2_data_.empty()) return;
  }
  on_found_();
}

std::vector<OlderEntries::Finding> OlderEntries::TakeFindings() {
  absl::MutexLock lock(&mutex_);
  std::vector<Finding> findings;
  for (auto& [kind, finding] : pending_) findings.push_back(std::move(finding));
  pending_.clear();
  return findings;
}

std::optional<OlderEntries::Finding> OlderEntries::first_finding() const {
  absl::MutexLock lock(&mutex_);
  return first_;
}

std::optional<std::string> OlderEntries::DescribeV2Data() const {
  if (ParseMajorMinor(state_.membership().cluster_version()) >= Release{.major = 3, .minor = 6}) {
    return std::nullopt;
  }
  absl::MutexLock lock(&mutex_);
  return v2_data_.empty() ? std::nullopt : std::optional(v2_data_.Describe());
}

}  // namespace kvorum::server
