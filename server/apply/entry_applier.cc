#include "server/apply/entry_applier.h"

#include <utility>

#include "base/failpoint/failpoint.h"
#include "server/apply/legacy_request.h"
#include "server/apply/older_entries.h"
#include "server/auth/logged_password.h"
#include "server/fatal.h"
#include "server/memory_limit.h"
#include "server/metrics.h"

namespace kvorum::server {
namespace {

// The memory of a revoked lease with this many keys returns to the kernel before the commit.
constexpr size_t kManyRevokedKeys = 10'000;

[[noreturn]] void DieOfGarbage(const LogEntry& entry) {
  Fatal("cannot apply a Raft entry that cannot be parsed",
        {{"index", entry.index.value()}, {"term", entry.term.value()}});
}

etcdserverpb::InternalRaftRequest RequestOf(const LogEntry& entry, OlderEntries* older) {
  if (const std::optional<V2Request> v2 = ParseV2Request(entry.data.view())) {
    if (older != nullptr) older->OnV2Request(*v2);
    return ConvertV2Request(*v2);
  }
  etcdserverpb::InternalRaftRequest request;
  if (!ParseLeniently(entry.data.view(), &request)) DieOfGarbage(entry);
  return request;
}

}  // namespace

void EntryApplier::Apply(const LogEntry& entry, mvcc::Batch& batch, AppliedBatch* out) {
  switch (entry.type) {
    case EntryType::kNormal:
      FAILPOINT(beforeApplyOneEntryNormal);
      return ApplyNormal(entry, batch, out);
    case EntryType::kConfChange:
      FAILPOINT(beforeApplyOneConfChange);
      return ApplyConfChange(entry, batch, out);
    case EntryType::kConfChangeV2:
      break;
  }
  Fatal("unknown entry type; must be either EntryNormal or EntryConfChange",
        {{"index", entry.index.value()}, {"type", static_cast<int>(entry.type)}});
}

void EntryApplier::ApplyNormal(const LogEntry& entry, mvcc::Batch& batch, AppliedBatch* out) {
  if (entry.data.empty()) {
    out->terms_started.push_back(entry.term);
    return;
  }
  etcdserverpb::InternalRaftRequest request = RequestOf(entry, older_);
  if (hashes_passwords_) HashLoggedPassword(&request);
  if (request.id() == 0 && !request.has_header()) {
    Fatal("Apply, could not find a header", {{"index", entry.index.value()}});
  }
  const uint64_t id = request.id() != 0 ? request.id() : request.header().id();
  const TimePoint begin = std::chrono::steady_clock::now();
  const ApplyContext context = {
      .kind = KindOf(request), .want_response = wait_list_.Contains(id), .index = entry.index};
  ApplyResult result = ApplyRequest(entry, request, context, batch);
  ObserveApply(OperationOf(context.kind),
               result.error == Error::kOk || result.error == Error::kCompacted,
               std::chrono::steady_clock::now() - begin);
  if (observers_ != nullptr) observers_->Notify(&ApplyObserver::OnRequest, request, result);
  if (result.revoked_keys.size() >= kManyRevokedKeys) {
    result.revoked_keys.clear();
    ReturnFreePages();
  }
  if (older_ != nullptr && result.error != Error::kOk) {
    older_->OnRejected(entry.index, request, result.error);
  } else if (older_ != nullptr && request.has_alarm() && !result.alarms_unchanged) {
    older_->OnAlarmChanged(request.alarm());
  }
  if (request.has_compaction() && result.error == Error::kOk) out->compacted = true;
  if (request.has_cluster_version_set()) out->cluster_version_set = true;
  if (result.raise_no_space) out->raise_no_space.push_back(id);
  out->results.push_back({.id = id, .error = result.error, .response = std::move(result.response)});
}

ApplyResult EntryApplier::ApplyRequest(const LogEntry& entry,
                                       const etcdserverpb::InternalRaftRequest& request,
                                       const ApplyContext& context, mvcc::Batch& batch) {
  switch (context.kind) {
    case RequestKind::kClusterVersionSet:
      membership_.ApplyClusterVersion(request.cluster_version_set().ver(), batch);
      return {};
    case RequestKind::kMemberAttrSet:
      membership_.ApplyAttributes(request.cluster_member_attr_set(), batch);
      return {};
    case RequestKind::kDowngradeInfoSet:
      membership_.ApplyDowngrade(request.downgrade_info_set(), batch);
      return {};
    case RequestKind::kNone:
      Fatal("cannot apply a Raft entry whose request type is unknown to this version",
            {{"index", entry.index.value()},
             {"term", entry.term.value()},
             {"advice", "a newer release wrote this entry; upgrade this member to that release"}});
    default:
      return applier_.Apply(request, context);
  }
}

void EntryApplier::ApplyConfChange(const LogEntry& entry, mvcc::Batch& batch, AppliedBatch* out) {
  raftpb::ConfChange change;
  if (!ParseLeniently(entry.data.view(), &change)) DieOfGarbage(entry);
  const StatusOr<Error> error = membership_.ApplyConfChange(change, batch);
  if (!error.ok()) {
    Fatal("failed to apply a membership change",
          {{"index", entry.index.value()}, {"error", error.status()}});
  }
  if (observers_ != nullptr) observers_->Notify(&ApplyObserver::OnConfChange, change, *error);
  if (older_ != nullptr && *error == Error::kOk) older_->OnMemberChanged(entry.index, change);
  if (*error != Error::kOk) change.set_node_id(0);
  if (change.id() != 0) out->results.push_back({.id = change.id(), .error = *error});
  out->conf_changes.push_back({.index = entry.index, .change = std::move(change)});
}

}  // namespace kvorum::server
