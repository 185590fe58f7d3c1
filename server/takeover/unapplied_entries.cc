#include "server/takeover/unapplied_entries.h"

#include <algorithm>
#include <functional>
#include <set>
#include <string_view>

#include "base/clock.h"
#include "base/serialize.h"
#include "mvcc/key_value_view.h"
#include "server/auth/older_checks.h"
#include "server/auth/permissions.h"
#include "server/for_each_put.h"
#include "server/lease/lessor.h"
#include "server/lenient_protobuf.h"
#include "server/membership/etcd_releases.h"
#include "server/membership/v2_request.h"

namespace kvorum::server {
namespace {

using etcdserverpb::InternalRaftRequest;

constexpr std::string_view kMayBeAppliedAlready =
    "stores leases and alarms without advancing the consistent index, so this entry may already "
    "have changed the state on which earlier entries depend";

std::optional<InternalRaftRequest> V3RequestOf(const LogEntry& entry) {
  InternalRaftRequest request;
  if (entry.type != EntryType::kNormal || ParseV2Request(entry.data.view()) ||
      !ParseLeniently(entry.data.view(), &request)) {
    return std::nullopt;
  }
  return request;
}

template <typename Predicate>
bool AnyTopLevelOp(const etcdserverpb::TxnRequest& txn, Predicate predicate) {
  return std::ranges::any_of(txn.success(), predicate) ||
         std::ranges::any_of(txn.failure(), predicate);
}

// Returns a difference that applies to `txn` if its user lacks a permission.
std::optional<ReleaseDifference> UncheckedPartOf(const etcdserverpb::TxnRequest& txn) {
  using Op = etcdserverpb::RequestOp;
  if (AnyTopLevelOp(txn, std::mem_fn(&Op::has_request_txn))) return ReleaseDifference::kNestedTxn;
  if (AnyTopLevelOp(txn, std::mem_fn(&Op::has_request_range))) {
    return ReleaseDifference::kRangeInTxn;
  }
  const auto needs_more = [](const Op& op) {
    return op.request_put().prev_kv() || op.request_put().lease() != 0;
  };
  return AnyTopLevelOp(txn, needs_more) ? std::optional(ReleaseDifference::kPutInTxn)
                                        : std::nullopt;
}

bool ChangesPermissions(const InternalRaftRequest& request) {
  return request.has_auth_user_add() || request.has_auth_user_delete() ||
         request.has_auth_user_change_password() || request.has_auth_user_grant_role() ||
         request.has_auth_user_revoke_role() || request.has_auth_role_add() ||
         request.has_auth_role_delete() || request.has_auth_role_grant_permission() ||
         request.has_auth_role_revoke_permission() || request.has_auth_disable();
}

// Judges requests in order. Its state is an upper bound: alarms and authentication are never turned
// off, and a key stays attached to every lease that it has had.
class RequestJudge {
 public:
  RequestJudge(const Release& release, const AuthStore& auth)
      : release_(release), auth_(auth), auth_enabled_(auth.enabled()) {}

  // Loads the alarms, and the keys of the leases whose permissions `entries` depend on.
  Status Load(mvcc::Backend& database, std::span<const LogEntry> entries) {
    const auto alarms = database.NewIterator(mvcc::Bucket::kAlarm);
    for (; alarms->Valid(); alarms->Next()) {
      etcdserverpb::AlarmMember alarm;
      if (ParseMessage(alarms->key(), &alarm)) alarms_.insert(alarm.alarm());
    }
    RETURN_IF_ERROR(alarms->status());
    for (const LogEntry& entry : entries) {
      const std::optional<InternalRaftRequest> request = V3RequestOf(entry);
      if (!request || !IsRestricted(*request)) continue;
      ForEachPut(request->txn(), [&](const etcdserverpb::PutRequest& put) {
        lessor_.Grant(LeaseId(put.lease()), 1, database.batch());  // Rejects ID 0 and duplicates.
      });
    }
    if (lessor_.size() == 0) return absl::OkStatus();
    const auto records = database.NewIterator(mvcc::Bucket::kKey);
    for (; records->Valid(); records->Next()) {
      if (const auto kv = mvcc::KeyValueView::Parse(records->value())) Attach(kv->lease, kv->key);
    }
    return records->status();
  }

  // Returns the reason why the result of `request` is uncertain, or an empty string.
  std::string_view Judge(const InternalRaftRequest& request) {
    const std::optional<ReleaseDifference> difference = DifferenceOf(request);
    if (difference && HasDifference(release_, *difference)) return Explain(*difference);
    if (release_ < Release{.major = 3, .minor = 5} && AffectsEarlierEntries(request)) {
      return kMayBeAppliedAlready;
    }
    Record(request);
    return {};
  }

 private:
  static bool IsRestricted(const InternalRaftRequest& request) {
    return !request.header().username().empty() && request.header().username() != kRootName;
  }

  void Attach(LeaseId lease, std::string_view key) {
    if (lessor_.Exists(lease)) lessor_.Attach(lease, key);
  }

  std::optional<ReleaseDifference> DifferenceOf(const InternalRaftRequest& request) const {
    const authpb::Permission& granted = request.auth_role_grant_permission().perm();
    if (request.auth_role_grant_permission().has_perm() &&
        !IsPermissionRange(granted.key(), granted.range_end())) {
      return ReleaseDifference::kEmptyPermissionRange;
    }
    const bool writes = HasWrite(request.txn());
    const bool changes_keys =
        writes || request.has_put() || request.has_delete_range() || request.has_lease_revoke();
    if (!alarms_.empty() && auth_enabled_ &&
        HasDifference(release_, ReleaseDifference::kPermissionsInAlarm) &&
        (changes_keys || ChangesPermissions(request))) {
      return ReleaseDifference::kPermissionsInAlarm;
    }
    const bool no_space = alarms_.contains(etcdserverpb::NOSPACE);
    if (no_space && alarms_.contains(etcdserverpb::CORRUPT) &&
        HasDifference(release_, ReleaseDifference::kOverlappingAlarms) &&
        (changes_keys || request.has_lease_grant() || request.has_compaction())) {
      return ReleaseDifference::kOverlappingAlarms;
    }
    if (no_space && HasOnlyNestedPuts(request.txn())) return ReleaseDifference::kNestedPutInAlarm;
    if (!writes) return std::nullopt;
    // The revision may be compacted, or in the future.
    if (AnyTopLevelOp(request.txn(),
                      [](const auto& op) { return op.request_range().revision() != 0; })) {
      return ReleaseDifference::kRangeInTxn;
    }
    if (!auth_enabled_) return std::nullopt;
    if (auth_changed_ && request.header().username() != kRootName) {
      return UncheckedPartOf(request.txn());
    }
    const AuthInfo user = UserOf(request.header());
    return OlderEtcdPermits(request.txn(), Permissions(auth_, lessor_, user));
  }

  // A put that failed for a missing lease or an alarm would succeed in the replay.
  bool AffectsEarlierEntries(const InternalRaftRequest& request) const {
    if (request.has_lease_grant()) return used_leases_.contains(request.lease_grant().id());
    return request.alarm().action() == etcdserverpb::AlarmRequest::DEACTIVATE && any_write_;
  }

  void Record(const InternalRaftRequest& request) {
    const auto record_put = [this](const etcdserverpb::PutRequest& put) {
      used_leases_.insert(put.lease());
      Attach(LeaseId(put.lease()), put.key());
    };
    if (request.has_put()) record_put(request.put());
    ForEachPut(request.txn(), record_put);
    any_write_ |= request.has_put() || request.has_txn() || request.has_delete_range() ||
                  request.has_lease_grant() || request.has_lease_revoke() ||
                  request.has_compaction();
    if (request.alarm().action() == etcdserverpb::AlarmRequest::ACTIVATE) {
      alarms_.insert(request.alarm().alarm());
    }
    auth_changed_ |= ChangesPermissions(request) || (request.has_auth_enable() && !auth_enabled_);
    auth_enabled_ |= request.has_auth_enable();
  }

  const Release release_;
  const AuthStore& auth_;
  Lessor lessor_{&SystemClock(), {}};
  bool auth_enabled_;
  bool auth_changed_ = false;  // True if `auth_` is out of date.
  std::set<etcdserverpb::AlarmType> alarms_;
  bool any_write_ = false;
  std::set<int64_t> used_leases_;
};

}  // namespace

StatusOr<std::optional<AmbiguousEntry>> FindAmbiguousEntry(const Release& release,
                                                           mvcc::Backend& database,
                                                           const AuthStore& auth,
                                                           std::span<const LogEntry> entries) {
  RequestJudge judge(release, auth);
  RETURN_IF_ERROR(judge.Load(database, entries));
  for (const LogEntry& entry : entries) {
    const std::optional<InternalRaftRequest> request = V3RequestOf(entry);
    const std::string_view reason = request ? judge.Judge(*request) : std::string_view();
    if (!reason.empty()) return AmbiguousEntry{.index = entry.index, .reason = std::string(reason)};
  }
  return std::nullopt;
}

}  // namespace kvorum::server
