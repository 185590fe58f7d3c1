#include "server/apply/older_requests.h"

#include <algorithm>
#include <string>
#include <utility>

#include "server/apply/applier.h"
#include "server/apply/auth_applier.h"
#include "server/auth/older_checks.h"

namespace kvorum::server {
namespace {

// Returns the error of the permission check if an alarm is active, and otherwise kOk.
Error DenialDuringAlarm(const etcdserverpb::InternalRaftRequest& request, ReplicatedState& state) {
  const AlarmStore& alarms = state.alarms();
  if (!state.auth().enabled() ||
      (!alarms.Any(etcdserverpb::NOSPACE) && !alarms.Any(etcdserverpb::CORRUPT))) {
    return Error::kOk;
  }
  const RequestKind kind = KindOf(request);
  const AuthInfo user = UserOf(request.header());
  if (kind == RequestKind::kAuthChange) return state.auth().MayAdminister(user);
  // The alarm itself makes every release reject these.
  if (kind == RequestKind::kPut || alarms.Any(etcdserverpb::CORRUPT)) return Error::kOk;
  return CheckPermissions(request, kind, Permissions(state.auth(), state.lessor(), user));
}

bool ClusterMayHave(ReleaseDifference difference, const Membership& membership) {
  const std::optional<Release> version = ParseMajorMinor(membership.cluster_version());
  return !version || HasDifference(*version, difference);
}

std::optional<ReleaseDifference> WeakerCheckOf(const etcdserverpb::InternalRaftRequest& request,
                                               ReplicatedState& state) {
  if (!state.auth().enabled()) return std::nullopt;
  const AuthInfo user = UserOf(request.header());
  return OlderEtcdPermits(request.txn(), Permissions(state.auth(), state.lessor(), user));
}

bool ReadsAtRevision(const etcdserverpb::RequestOp& op) {
  return op.request_range().revision() != 0;
}

// Returns true if a top-level range has a revision that cannot be read.
bool HasUnreadableRange(const etcdserverpb::TxnRequest& txn, const mvcc::Store& store) {
  const auto unreadable = [&store](const etcdserverpb::RequestOp& op) {
    const Revision revision(op.request_range().revision());
    return ReadsAtRevision(op) &&
           (revision > store.current_revision() || revision < store.compacted_revision());
  };
  return std::ranges::any_of(txn.success(), unreadable) ||
         std::ranges::any_of(txn.failure(), unreadable);
}

// Every release checks the permission for a top-level comparison, and no user has an empty name.
// The comparison is always true, so the txn keeps its meaning if authentication is disabled first.
// If the permissions change first, the auth revision is outdated and the client retries.
void DenyOnEveryRelease(etcdserverpb::InternalRaftRequest* request) {
  request->mutable_header()->clear_username();
  etcdserverpb::Compare* const always = request->mutable_txn()->add_compare();
  always->set_key(std::string(1, '\0'));
  always->set_result(etcdserverpb::Compare::NOT_EQUAL);
  always->set_version(-1);
}

// Every release checks the revision of a nested range. A compacted revision never becomes readable
// again, so the nested txn appears in no response. Returns true if there was such a range.
bool NestCompactedRanges(const StoreSlot& store, etcdserverpb::TxnRequest* txn) {
  bool nested = false;
  for (auto* const branch : {txn->mutable_success(), txn->mutable_failure()}) {
    for (etcdserverpb::RequestOp& op : *branch) {
      if (!ReadsAtRevision(op)) continue;
      if (Revision(op.request_range().revision()) >= store->compacted_revision()) continue;
      etcdserverpb::RequestOp range = std::exchange(op, {});
      *op.mutable_request_txn()->add_success() = std::move(range);
      nested = true;
    }
  }
  return nested;
}

// Returns true if kvorum rejects `txn` for the NOSPACE alarm, and some older release does not.
bool EvadesNoSpaceAlarm(const etcdserverpb::TxnRequest& txn, const AlarmStore& alarms) {
  return HasOnlyNestedPuts(txn) && alarms.Any(etcdserverpb::NOSPACE) &&
         !alarms.Any(etcdserverpb::CORRUPT);
}

// Every release rejects a top-level put during the NOSPACE alarm. If the alarm is disarmed first,
// this put still fails on every member, because the empty key does not exist.
void ReplaceWithFailingPut(etcdserverpb::TxnRequest* txn) {
  txn->Clear();
  txn->add_success()->mutable_request_put()->set_ignore_value(true);
}

}  // namespace

std::optional<ReleaseDifference> FindReleaseDifference(
    const etcdserverpb::InternalRaftRequest& request, Error error, ReplicatedState& state) {
  if (error == Error::kNoSpace && EvadesNoSpaceAlarm(request.txn(), state.alarms())) {
    return ReleaseDifference::kNestedPutInAlarm;
  }
  if (error == Error::kOk || error == Error::kNoSpace || error == Error::kCorrupt ||
      !ClusterMayHave(ReleaseDifference::kRangeInTxn, state.membership())) {
    return std::nullopt;
  }
  if (const auto weaker = WeakerCheckOf(request, state)) return weaker;
  if ((error == Error::kCompacted || error == Error::kFutureRevision) && HasWrite(request.txn()) &&
      HasUnreadableRange(request.txn(), *state.store().Get())) {
    return ReleaseDifference::kRangeInTxn;
  }
  // Cluster version 3.6 rules out the remaining differences.
  if (!ClusterMayHave(ReleaseDifference::kPermissionsInAlarm, state.membership())) {
    return std::nullopt;
  }
  if (DenialDuringAlarm(request, state) != Error::kOk) {
    return ReleaseDifference::kPermissionsInAlarm;
  }
  if (error == Error::kInvalidAuthManagement && request.has_auth_role_grant_permission() &&
      state.auth().FindRole(request.auth_role_grant_permission().name())) {
    return ReleaseDifference::kEmptyPermissionRange;
  }
  return std::nullopt;
}

Screening ScreenForOlderEtcd(etcdserverpb::InternalRaftRequest* request, ReplicatedState& state) {
  const etcdserverpb::TxnRequest& txn = request->txn();
  if (EvadesNoSpaceAlarm(txn, state.alarms()) && state.membership().allows_older_etcd()) {
    ReplaceWithFailingPut(request->mutable_txn());
    return {.rewritten = true};
  }
  const bool affected = state.auth().enabled() ||
                        std::ranges::any_of(txn.success(), ReadsAtRevision) ||
                        std::ranges::any_of(txn.failure(), ReadsAtRevision);
  if (!affected || !state.membership().allows_older_etcd()) return {};
  // A later revision is that of a token for permissions that this member has not applied yet.
  const bool knows_permissions = request->header().auth_revision() <= state.auth().revision();
  const Error denial = knows_permissions ? DenialDuringAlarm(*request, state) : Error::kOk;
  if (denial != Error::kOk &&
      ClusterMayHave(ReleaseDifference::kPermissionsInAlarm, state.membership())) {
    return {.error = denial};
  }
  if (!HasWrite(txn)) return {};
  const bool denied = knows_permissions && WeakerCheckOf(*request, state).has_value();
  if (denied) DenyOnEveryRelease(request);
  return {.rewritten = NestCompactedRanges(state.store(), request->mutable_txn()) || denied};
}

bool KeepLearnerFlag(const Membership& membership, raftpb::ConfChange* change) {
  if (change->type() != raftpb::ConfChangeUpdateNode || !membership.allows_older_etcd() ||
      !membership.IsLearner(MemberId(change->node_id()))) {
    return false;
  }
  StatusOr<ConfChangeContext> context = ContextOf(*change);
  if (!context.ok()) return false;
  context->member.is_learner = true;
  change->set_context(EncodeMemberJson(context->member));
  return true;
}

}  // namespace kvorum::server
