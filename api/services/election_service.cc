#include "api/services/election_service.h"

#include <optional>
#include <string>
#include <utility>

#include "api/services/contender.h"
#include "api/services/key_watch.h"
#include "base/serialize.h"
#include "proto/election.pb.h"

namespace kvorum::api {

using server::Error;

namespace {

constexpr char kMissingLeader[] = "\"leader\" field must be provided";
constexpr char kNotLeader[] = "election: not leader";
constexpr char kNoLeader[] = "election: no leader";
constexpr char kCandidateKeyLost[] = "election: session is expired";

// Sends the successive leaders of an election, and their values, to one client.
class ElectionObserver {
 public:
  // REQUIRES: the client has been authorized, and reads are linearizable.
  explicit ElectionObserver(WaiterQueue* waiters)
      : waiters_(*waiters),
        services_(waiters->state().services),
        revision_(services_.server->revision().value()) {}

  // Returns the error that ends the stream.
  Task<Error> Run() {
    for (;;) {
      Error error = co_await SendCurrentLeader();
      if (error == Error::kOk && leader_key_.empty()) error = co_await SendFirstCandidate();
      if (error == Error::kOk) error = co_await SendProclamations();
      if (error == Error::kCompacted) {
        revision_ = services_.server->revision().value();
      } else if (error != Error::kOk) {
        co_return error;
      }
    }
  }

 private:
  Task<Error> SendCurrentLeader() {
    FoundKey leader;
    const Error error = co_await waiters_.ReadLeader(revision_, &leader);
    if (error != Error::kOk) co_return error;
    revision_ = leader.revision;
    leader_key_.clear();
    if (!leader.kv) co_return Error::kOk;
    co_return co_await Send(*std::move(leader.kv), revision_);
  }

  // Waits for a candidate of an election that had none at `revision_`.
  Task<Error> SendFirstCandidate() {
    mvcc::WatchResponse puts;
    const Error error = co_await AwaitPuts(&puts);
    if (error != Error::kOk) co_return error;
    mvccpb::KeyValue kv;
    if (!ParseMessage(puts.events.front().kv.view(), &kv)) co_return Error::kInternal;
    revision_ = kv.mod_revision();
    co_return co_await Send(std::move(kv), revision_);
  }

  Task<Error> AwaitPuts(mvcc::WatchResponse* puts) {
    mvcc::WatchCreate create = WatchAfterRevision(waiters_.prefix());
    create.range_end = waiters_.prefix_end();
    create.no_delete = true;
    KeyWatch watch(&waiters_.call(), services_);
    watch.Add(std::move(create));
    co_return co_await watch.Next(puts);
  }

  // Sends each new value of the leader. Returns kOk when its key is deleted.
  Task<Error> SendProclamations() {
    KeyWatch watch(&waiters_.call(), services_);
    watch.Add(WatchAfterRevision(leader_key_));
    for (;;) {
      mvcc::WatchResponse changes;
      Error error = co_await watch.Next(&changes);
      if (error != Error::kOk) co_return error;
      for (const mvcc::WatchEvent& event : changes.events) {
        mvccpb::KeyValue kv;
        if (!ParseMessage(event.kv.view(), &kv)) co_return Error::kInternal;
        revision_ = kv.mod_revision();
        if (event.is_delete) co_return Error::kOk;
        error = co_await Send(std::move(kv), changes.revision.value());
        if (error != Error::kOk) co_return error;
      }
    }
  }

  Task<Error> Send(mvccpb::KeyValue kv, int64_t header_revision) {
    leader_key_ = kv.key();
    // The read after a compaction can return the value that was sent last.
    if (kv.key() == sent_key_ && kv.mod_revision() == sent_revision_) co_return Error::kOk;
    sent_key_ = kv.key();
    sent_revision_ = kv.mod_revision();
    const Error error = waiters_.CheckStillPermitted();
    if (error != Error::kOk) co_return error;
    v3electionpb::LeaderResponse response;
    *response.mutable_header() = waiters_.HeaderAt(header_revision);
    *response.mutable_kv() = std::move(kv);
    const grpc::Status status = co_await Respond(waiters_.call(), response);
    co_return status.ok() ? Error::kOk : Error::kContextCanceled;
  }

  mvcc::WatchCreate WatchAfterRevision(const std::string& key) const {
    mvcc::WatchCreate create;
    create.key = key;
    create.start_revision = Revision(revision_ + 1);
    return create;
  }

  WaiterQueue& waiters_;
  const ServiceContext& services_;
  int64_t revision_;        // Changes up to this revision need no further response.
  std::string leader_key_;  // Empty while the election has no candidate.
  std::string sent_key_;
  int64_t sent_revision_ = 0;
};

}  // namespace

ElectionService::ElectionService(WaiterQueueState* state)
    : Service(state->services, "v3electionpb.Election"), state_(*state) {
  const auto add = [this](const char* name,
                          Task<grpc::Status> (ElectionService::*method)(StreamCall&),
                          CallKind kind) {
    Add(StreamMethod{.name = name,
                     .handle = Handler(method),
                     .shares_state = true,
                     .kind = kind,
                     .required_role = RequiredRole::kNone,  // Permissions depend on the name.
                     .is_watch = kind == CallKind::kStream});
  };
  add("Campaign", &ElectionService::Campaign, CallKind::kUnary);
  add("Proclaim", &ElectionService::Proclaim, CallKind::kUnary);
  add("Leader", &ElectionService::Leader, CallKind::kUnary);
  add("Observe", &ElectionService::Observe, CallKind::kStream);
  add("Resign", &ElectionService::Resign, CallKind::kUnary);
}

// A lease that is already a candidate keeps its position and gets the new value.
Task<grpc::Status> ElectionService::Campaign(StreamCall& call) {
  v3electionpb::CampaignRequest request;
  grpc::Status status = co_await ReadRequest(call, &request);
  if (!status.ok()) co_return status;
  WaiterQueue waiters(&call, &state_, request.name());
  Contender contender(&waiters, kCandidateKeyLost);
  std::optional<std::string> value = std::move(*request.mutable_value());
  status = co_await contender.Acquire(request.lease(), std::move(value));
  if (status.ok()) {
    v3electionpb::CampaignResponse response;
    *response.mutable_header() = contender.entry_header();
    v3electionpb::LeaderKey& leader = *response.mutable_leader();
    leader.set_name(request.name());
    leader.set_key(contender.key());
    leader.set_rev(contender.create_revision());
    leader.set_lease(contender.lease());
    status = co_await Respond(call, response);
  }
  co_return co_await contender.Finish(status);
}

Task<grpc::Status> ElectionService::Proclaim(StreamCall& call) {
  v3electionpb::ProclaimRequest request;
  const grpc::Status status = co_await ReadRequest(call, &request);
  if (!status.ok()) co_return status;
  if (!request.has_leader()) co_return WaiterQueueStatus(kMissingLeader);
  const v3electionpb::LeaderKey& leader = request.leader();
  WaiterQueue waiters(&call, &state_, leader.name());
  int64_t lease = leader.lease();
  Error error = co_await waiters.EnsureLease(&lease);
  if (error != Error::kOk) co_return WaiterQueueStatus(error);
  etcdserverpb::TxnRequest txn;
  *txn.add_compare() = CreatedAt(leader.key(), leader.rev());
  etcdserverpb::PutRequest* const put = txn.add_success()->mutable_request_put();
  put->set_key(leader.key());
  put->set_value(request.value());
  put->set_lease(lease);
  etcdserverpb::TxnResponse applied;
  error = co_await waiters.Txn(std::move(txn), &applied);
  if (error != Error::kOk || !applied.succeeded()) {
    // The put may still be applied after these errors, and then it needs the lease.
    if (!IsTimeout(error) && error != Error::kNoSpace) co_await waiters.RevokeUnusedLease();
    co_return error != Error::kOk ? waiters.StatusOfWrite(error) : WaiterQueueStatus(kNotLeader);
  }
  v3electionpb::ProclaimResponse response;
  *response.mutable_header() = applied.header();
  co_return co_await Respond(call, response);
}

Task<grpc::Status> ElectionService::Leader(StreamCall& call) {
  v3electionpb::LeaderRequest request;
  const grpc::Status status = co_await ReadRequest(call, &request);
  if (!status.ok()) co_return status;
  WaiterQueue waiters(&call, &state_, request.name());
  Error error = co_await waiters.BeginLinearizableRead();
  if (error != Error::kOk) co_return WaiterQueueStatus(error);
  FoundKey leader;
  const int64_t revision = server().revision().value();
  error = co_await waiters.ReadLeader(revision, &leader);
  if (const Error outdated = waiters.RecheckAuth(); outdated != Error::kOk) error = outdated;
  if (error != Error::kOk) co_return WaiterQueueStatus(error);
  if (!leader.kv) co_return WaiterQueueStatus(kNoLeader);
  v3electionpb::LeaderResponse response;
  *response.mutable_header() = waiters.HeaderAt(leader.revision);
  *response.mutable_kv() = *std::move(leader.kv);
  co_return co_await Respond(call, response);
}

Task<grpc::Status> ElectionService::Resign(StreamCall& call) {
  v3electionpb::ResignRequest request;
  const grpc::Status status = co_await ReadRequest(call, &request);
  if (!status.ok()) co_return status;
  if (!request.has_leader()) co_return WaiterQueueStatus(kMissingLeader);
  const v3electionpb::LeaderKey& leader = request.leader();
  WaiterQueue waiters(&call, &state_, leader.name());
  etcdserverpb::TxnRequest txn = DeleteIf(CreatedAt(leader.key(), leader.rev()), leader.key());
  etcdserverpb::TxnResponse applied;
  const Error error = co_await waiters.Txn(std::move(txn), &applied);
  if (error != Error::kOk) co_return WaiterQueueStatus(error);
  v3electionpb::ResignResponse response;
  *response.mutable_header() = applied.header();
  co_return co_await Respond(call, response);
}

// When leaders change quickly, an observer can miss a leader whose key is already deleted.
Task<grpc::Status> ElectionService::Observe(StreamCall& call) {
  v3electionpb::LeaderRequest request;
  const grpc::Status status = co_await ReadRequest(call, &request);
  if (!status.ok()) co_return status;
  WaiterQueue waiters(&call, &state_, request.name());
  Error error = co_await waiters.BeginLinearizableRead();
  // Like a watch, an observer waits for a member that lags.
  while (error == Error::kTimeout && server().has_leader() && !call.over()) {
    error = co_await waiters.BeginLinearizableRead();
  }
  if (error != Error::kOk) co_return WaiterQueueStatus(error);
  waiters.BeginWaiting(/*own_key=*/"");
  ElectionObserver observer(&waiters);
  error = co_await observer.Run();
  co_return WaiterQueueStatus(error);
}

}  // namespace kvorum::api
