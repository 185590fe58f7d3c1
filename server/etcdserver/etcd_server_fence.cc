// How EtcdServer behaves after the loss of its data or WAL directory; see directory_guard.h.

#include <memory>
#include <optional>
#include <utility>

#include "base/threads/notification.h"
#include "server/etcdserver/etcd_server.h"
#include "server/wait/internal_call.h"

namespace kvorum::server {

void EtcdServer::Fence(Condition loss) {
  loss.members = {identity_.member};
  raft_.SetFenced(true);
  wait_list_.Close(Error::kTimeout);  // The pending writes may still take effect.
  // These jobs rewrite files of the backend, which must now stay as they are.
  compactions_.Close();
  // The publisher would have dropped the tokens of replayed logins, which may have expired.
  if (!publisher_.ready()) state_->auth().tokens().InvalidateAll();
  // An intact backend can make the writes durable that only the lost WAL held. In a lost data
  // directory, the flush would fail, and RocksDB would then reject the last committed entries.
  if (loss.subject != "data") space_.FlushSoon();
  conditions_.Raise(std::move(loss));
  publisher_.Stop();
}

Status EtcdServer::Unfence() {
  if (!publisher_.ready()) return absl::FailedPreconditionError("the loss interrupted the startup");
  if (conditions_.HasAny(ConditionType::kDiskFailing)) {
    return absl::UnavailableError("its disk rejects writes");
  }
  // This reveals a write that has failed in the background.
  if (const std::shared_ptr<mvcc::Store> store = state_->store().GetReadable()) {
    RETURN_IF_ERROR(store->backend().Flush(), "a write has failed");
  }
  raft_.SetFenced(false);
  wait_list_.Reopen();
  compactions_.Reopen();
  for (const Condition& active : conditions_.Active()) {
    if (active.type == ConditionType::kDirectoryLost) {
      conditions_.Clear(active.type, active.subject);
    }
  }
  return absl::OkStatus();
}

bool EtcdServer::OthersServe(TimePoint lost_at) {
  // A fenced leader is the only voter.
  if (deps_.peers == nullptr || raft_.is_leader()) return false;
  Notification done;
  Error error = Error::kOk;
  Waiter* const waiter = NewInternalWait([&](Error outcome) {
    error = outcome;
    done.Notify();
  });
  JoinReadRound(deps_.clock->Now() + config_.request_timeout(), waiter,
                ReadIndexQueue::Until::kConfirmed);
  done.Wait();
  const std::optional<MemberInfo> leader = state_->membership().Find(raft_.leader());
  if (error != Error::kOk || !leader || leader->id == identity_.member) return false;
  // Members that were restarted on empty directories found a cluster with the same IDs, which
  // serves without the data.
  return !QuorumMayHaveRestarted(lost_at) || HasSameHistory(*leader);
}

bool EtcdServer::QuorumMayHaveRestarted(TimePoint since) const {
  size_t voters = 0;
  size_t restarted = 0;
  for (const MemberInfo& member : state_->membership().Members()) {
    if (member.is_learner) continue;
    ++voters;
    if (member.id == identity_.member) continue;
    const std::optional<TimePoint> connected = deps_.peers->ActiveSince(member.id);
    if (!connected || *connected > since) ++restarted;
  }
  return restarted > voters / 2;
}

bool EtcdServer::HasSameHistory(const MemberInfo& other) {
  const Revision last = revision();
  Notification done;
  peer::Response<peer::HashKvResult> theirs;
  deps_.peers->HashKv(other.peer_urls, last, [&](peer::Response<peer::HashKvResult> response) {
    theirs = response;
    done.Notify();
  });
  done.Wait();
  etcdserverpb::HashKVResponse ours;
  return theirs.error == Error::kOk && HashKv(last, &ours) == Error::kOk &&
         ours.compact_revision() == theirs.value.compact_revision &&
         ours.hash() == theirs.value.hash;
}

}  // namespace kvorum::server
