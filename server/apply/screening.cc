#include "server/apply/screening.h"

#include <string>

#include "base/log/log.h"
#include "base/serialize.h"
#include "base/strings.h"
#include "server/apply/applier.h"
#include "server/apply/etcd_differences.h"
#include "server/apply/older_requests.h"
#include "server/lenient_protobuf.h"

namespace kvorum::server {
namespace {

// Returns false if no release applies this kind of request differently, which saves parsing it.
bool NeedsScreening(RequestKind kind, ReplicatedState& state) {
  switch (kind) {
    case RequestKind::kAuthChange:
    case RequestKind::kAuthenticate:
    case RequestKind::kWithoutEffect:
      return true;
    case RequestKind::kTxn:
      return state.auth().enabled() || state.membership().allows_older_etcd();
    case RequestKind::kDeleteRange:
    case RequestKind::kLeaseRevoke:
      return state.auth().enabled() && state.alarms().Any(etcdserverpb::NOSPACE);
    default:
      return false;
  }
}

// etcd 3.7 and earlier kvorum releases exit on an entry with a name that is not UTF-8. Among the
// screened requests, only those about users and roles have names outside the header.
bool HasInvalidName(const etcdserverpb::InternalRaftRequest& request) {
  if (request.has_txn()) return false;
  etcdserverpb::InternalRaftRequest known = request;
  known.DiscardUnknownFields();
  known.clear_header();
  return !etcdserverpb::InternalRaftRequest().ParseFromString(SerializeBounded(known));
}

Screening RewriteForEtcd(etcdserverpb::InternalRaftRequest* request, ReplicatedState& state) {
  const bool normalized = Normalize(request);
  const Screening older = ScreenForOlderEtcd(request, state);
  return {.error = older.error, .rewritten = normalized || older.rewritten};
}

void RewriteMemberChange(LogEntry* entry, const Membership& membership) {
  raftpb::ConfChange change;
  if (ParseLeniently(entry->data.view(), &change) && KeepLearnerFlag(membership, &change)) {
    entry->data = SharedBytes(SerializeBounded(change));
  }
}

}  // namespace

Error ScreenClientRequest(etcdserverpb::InternalRaftRequest* request, ReplicatedState& state) {
  // The normalized txn would be permitted, but the client must get etcd's result.
  if (request->has_txn() && FindEtcdDifference(*request, state.auth(), state.lessor()) ==
                                EtcdDifference::kReversedRange) {
    return Error::kPermissionDenied;
  }
  return RewriteForEtcd(request, state).error;
}

bool ScreenForwardedEntry(MemberId from, LogEntry* entry, ReplicatedState& state) {
  if (entry->type == EntryType::kConfChange) RewriteMemberChange(entry, state.membership());
  if (entry->type != EntryType::kNormal) return true;
  if (!NeedsScreening(KindOfSerialized(entry->data.view()), state)) return true;
  etcdserverpb::InternalRaftRequest request;
  if (!ParseLeniently(entry->data.view(), &request) || HasInvalidName(request)) {
    LOG_WARN("dropped a forwarded proposal that not every release can parse",
             {"from", HexId(from)});
    return false;
  }
  const Screening screening = RewriteForEtcd(&request, state);
  if (screening.rewritten) entry->data = SharedBytes(SerializeBounded(request));
  const EtcdDifference difference = FindEtcdDifference(request, state.auth(), state.lessor());
  if (difference == EtcdDifference::kNone && screening.error == Error::kOk) return true;
  LOG_WARN("dropped a forwarded proposal that etcd and kvorum would apply differently",
           {"from", HexId(from)},
           {"reason", screening.error == Error::kOk
                          ? std::string(Explain(difference))
                          : StrCat("etcd 3.5 ", Explain(ReleaseDifference::kPermissionsInAlarm))});
  return false;
}

}  // namespace kvorum::server
