#include "api/services/maintenance_service.h"

#include <algorithm>
#include <chrono>
#include <optional>
#include <string>
#include <utility>

#include "api/services/downgrade_target.h"
#include "api/services/snapshot_stream.h"
#include "base/clock.h"
#include "base/log/log.h"
#include "server/version.h"

namespace kvorum::api {

using server::Error;

namespace {

constexpr Duration kCatchUpTimeout = std::chrono::seconds(3);

// Waits until this member has applied what any member has acknowledged, such as the compaction
// before a defragmentation. The callers must also work without a quorum, so they continue after a
// failure, and at least half of the time until `deadline` remains for them.
Task<Error> CatchUp(server::Server& server, EventLoop& loop, TimePoint deadline) {
  const TimePoint now = SystemClock().Now();
  const Duration timeout = std::min<Duration>(kCatchUpTimeout, (deadline - now) / 2);
  co_return co_await WaitLinearizable(server, loop, now + timeout);
}

void WarnUnlessCaughtUp(const char* method, Error error) {
  if (error == Error::kOk) return;
  LOG_WARN("serving a request from local state that may lack recent writes", {"method", method},
           {"error", ToStatus(error).error_message()});
}

}  // namespace

MaintenanceService::MaintenanceService(const ServiceContext& context,
                                       std::function<void(bool)> set_serving)
    : Service(context, "etcdserverpb.Maintenance"), set_serving_(std::move(set_serving)) {
  Add(UnaryMethod{.name = "Alarm",
                  .handle = Handler(&MaintenanceService::Alarm),
                  .required_role = RequiredRole::kUsers});
  Add(UnaryMethod{.name = "Status",
                  .handle = Handler(&MaintenanceService::Status),
                  .on_learner = OnLearner::kServed,
                  .required_role = RequiredRole::kUsers});
  // The other methods require the root role.
  Add(UnaryMethod{"HashKV", Handler(&MaintenanceService::HashKv)});
  Add(UnaryMethod{"Hash", Handler(&MaintenanceService::Hash)});
  // Unlike etcd's, a learner serves this. Its size would otherwise raise a NOSPACE alarm again.
  Add(UnaryMethod{.name = "Defragment",
                  .handle = Handler(&MaintenanceService::Defragment),
                  .on_learner = OnLearner::kServed,
                  .may_wait_long = true});
  Add(UnaryMethod{.name = "MoveLeader",
                  .handle = Handler(&MaintenanceService::MoveLeader),
                  .may_wait_long = true});
  Add(UnaryMethod{"Downgrade", Handler(&MaintenanceService::Downgrade)});
  Add(StreamMethod{.name = "Snapshot",
                   .handle = Handler(&MaintenanceService::Snapshot),
                   .on_learner = OnLearner::kServed,
                   .is_finite = true});
}

// Every action goes through Raft, including GET. Unknown actions are rejected because they would
// have no effect, and unknown alarm types because they would persist unnoticed. A newer member may
// know such a type, so it can still be listed and disarmed.
Task<Reply> MaintenanceService::Alarm(UnaryCall& call) {
  auto request = std::make_unique<etcdserverpb::InternalRaftRequest>();
  const grpc::Status parsed = call.Parse(request->mutable_alarm());
  if (!parsed.ok()) co_return parsed;
  if (request->alarm().action() != etcdserverpb::AlarmRequest::GET && authenticator().enabled()) {
    const Error denied = co_await authenticator().Admit(call, RequiredRole::kRoot);
    if (denied != Error::kOk) co_return denied;
  }
  if (!etcdserverpb::AlarmRequest::AlarmAction_IsValid(request->alarm().action())) {
    co_return grpc::Status(grpc::StatusCode::INVALID_ARGUMENT, "etcdserver: unknown alarm action");
  }
  if (request->alarm().action() == etcdserverpb::AlarmRequest::ACTIVATE &&
      !etcdserverpb::AlarmType_IsValid(request->alarm().alarm())) {
    co_return grpc::Status(grpc::StatusCode::INVALID_ARGUMENT, "etcdserver: unknown alarm type");
  }
  co_return co_await Propose(call, std::move(request));
}

// Responds from local state, without contacting other members.
Task<Reply> MaintenanceService::Status(UnaryCall& call) {
  etcdserverpb::StatusRequest request;
  const grpc::Status parsed = call.Parse(&request);
  if (!parsed.ok()) co_return parsed;
  const server::ServerStatus status = server().status();
  etcdserverpb::StatusResponse response;
  interceptors().FillHeader(response.mutable_header());
  response.set_version(server::kServerVersion);
  response.set_dbsize(status.db_size_bytes);
  response.set_leader(status.leader.value());
  response.set_raftindex(status.raft_index.value());
  response.set_raftterm(response.header().raft_term());
  response.set_raftappliedindex(status.raft_applied_index.value());
  response.set_dbsizeinuse(status.db_size_in_use_bytes);
  response.set_islearner(status.is_learner);
  response.set_storageversion(status.storage_version);
  response.set_dbsizequota(status.db_size_quota_bytes);
  response.mutable_downgradeinfo()->set_enabled(!status.downgrade_target.empty());
  response.mutable_downgradeinfo()->set_targetversion(status.downgrade_target);
  for (const std::string& error : status.errors) response.add_errors(error);
  co_return response;
}

// Reads every record up to the revision, so it always runs on the read pool.
Task<Reply> MaintenanceService::HashKv(UnaryCall& call) {
  etcdserverpb::HashKVRequest request;
  const grpc::Status parsed = call.Parse(&request);
  if (!parsed.ok()) co_return parsed;
  const Error entered = co_await EnterReadPool(server());
  if (entered != Error::kOk) co_return entered;
  if (const Error denied = authenticator().CheckRootNow(call.context); denied != Error::kOk) {
    co_return denied;
  }
  etcdserverpb::HashKVResponse response;
  const Error error = server().HashKv(Revision(request.revision()), &response);
  if (error != Error::kOk) co_return error;
  interceptors().FillHeader(response.mutable_header());
  co_return response;
}

// Hashes every record of the store.
Task<Reply> MaintenanceService::Hash(UnaryCall& call) {
  const Error entered = co_await EnterReadPool(server());
  if (entered != Error::kOk) co_return entered;
  if (const Error denied = authenticator().CheckRootNow(call.context); denied != Error::kOk) {
    co_return denied;
  }
  etcdserverpb::HashResponse response;
  const Error error = server().Hash(&response);
  if (error != Error::kOk) co_return error;
  interceptors().FillHeader(response.mutable_header());
  co_return response;
}

// Like MoveLeader's, this response has no header.
Task<Reply> MaintenanceService::Defragment(UnaryCall& call) {
  const Error caught_up = co_await CatchUp(server(), call.loop(), call.deadline());
  if (const Error gone = call.client->reason(); gone != Error::kOk) co_return gone;
  WarnUnlessCaughtUp("Defragment", caught_up);
  DefragmentStarted();
  const Error error = co_await WaitDefragmented(call);
  DefragmentEnded();
  if (error != Error::kOk) co_return error;
  co_return etcdserverpb::DefragmentResponse();
}

// A defragmentation that has begun continues if the client cancels.
Task<Error> MaintenanceService::WaitDefragmented(UnaryCall& call) {
  const auto start = [this](server::Waiter* waiter) { server().Defragment(waiter); };
  const auto abandon = [this](server::Waiter* waiter) {
    return server().AbandonDefragment(waiter);
  };
  co_return co_await WaitWithClient(call, start, abandon);
}

// The transfer continues if the client cancels.
Task<Reply> MaintenanceService::MoveLeader(UnaryCall& call) {
  etcdserverpb::MoveLeaderRequest request;
  const grpc::Status parsed = call.Parse(&request);
  if (!parsed.ok()) co_return parsed;
  const auto start = [&](server::Waiter* waiter) {
    server().MoveLeader(MemberId(request.targetid()), call.deadline(), waiter);
  };
  const auto abandon = [this](server::Waiter* waiter) {
    return server().AbandonMoveLeader(waiter);
  };
  const Error error = co_await WaitWithClient(call, start, abandon);
  if (error != Error::kOk) co_return error;
  co_return etcdserverpb::MoveLeaderResponse();
}

Task<Reply> MaintenanceService::Downgrade(UnaryCall& call) {
  etcdserverpb::DowngradeRequest request;
  const grpc::Status parsed = call.Parse(&request);
  if (!parsed.ok()) co_return parsed;
  grpc::Status status;
  switch (request.action()) {
    case etcdserverpb::DowngradeRequest::VALIDATE:
    case etcdserverpb::DowngradeRequest::ENABLE:
      status = co_await BeginDowngrade(call, request);
      break;
    case etcdserverpb::DowngradeRequest::CANCEL: {
      const Error ended = co_await EndDowngrade(call);
      status = ended == Error::kUnhealthy
                   ? grpc::Status(grpc::StatusCode::FAILED_PRECONDITION,
                                  "etcdserver: the cluster stays at version 3.5, because a member "
                                  "runs etcd 3.5 or is unreachable")
                   : ToStatus(ended);
      break;
    }
    default:
      status = grpc::Status(grpc::StatusCode::UNKNOWN, "etcdserver: unknown method");
  }
  if (!status.ok()) {
    LOG_WARN("reject downgrade request", {"error", status.error_message()});
    co_return status;
  }
  etcdserverpb::DowngradeResponse response;
  interceptors().FillHeader(response.mutable_header());
  const std::string version = server().cluster_version();
  response.set_version(version.substr(0, version.rfind('.')));
  co_return response;
}

// Handles both VALIDATE and ENABLE. VALIDATE stops before the proposal.
Task<grpc::Status> MaintenanceService::BeginDowngrade(
    UnaryCall& call, const etcdserverpb::DowngradeRequest& request) {
  const std::optional<DowngradeTarget> target = ParseDowngradeTarget(request.version());
  if (!target) {
    co_return grpc::Status(grpc::StatusCode::INVALID_ARGUMENT,
                           "etcdserver: wrong downgrade target version format");
  }
  // Another member may have just enabled a downgrade.
  const Error current = co_await WaitLinearizable(server(), call.loop(), call.deadline());
  if (current != Error::kOk) co_return ToStatus(current);
  const grpc::Status checked = CheckDowngrade(*target, server().cluster_version(),
                                              !server().status().downgrade_target.empty());
  if (!checked.ok() || request.action() == etcdserverpb::DowngradeRequest::VALIDATE) {
    co_return checked;
  }
  const std::string version = target->cluster_version();
  const Error announced = co_await ProposeDowngrade(call, version);
  co_return ToStatus(announced);
}

// Without a downgrade in progress, this ends the hold of a cluster at version 3.5
// (server/versions/version_monitor.h), and otherwise succeeds without effect. etcd also reports
// success if it cannot reach a quorum, whereas kvorum returns the error.
Task<Error> MaintenanceService::EndDowngrade(UnaryCall& call) {
  const Error current = co_await WaitLinearizable(server(), call.loop(), call.deadline());
  if (current != Error::kOk) co_return current;
  if (!server().status().downgrade_target.empty()) {
    const std::string none;
    co_return co_await ProposeDowngrade(call, none);
  }
  if (!server().cluster_version().starts_with("3.5.")) co_return Error::kOk;
  auto request = std::make_unique<etcdserverpb::InternalRaftRequest>();
  request->mutable_cluster_version_set();
  co_return co_await ProposeUnchecked(server(), call, std::move(request));
}

// An empty target cancels the downgrade in progress.
Task<Error> MaintenanceService::ProposeDowngrade(UnaryCall& call, const std::string& target) {
  // The entry names no user, and the RPC has waited for a read index since it was admitted.
  if (const Error denied = authenticator().CheckRootNow(call.context); denied != Error::kOk) {
    co_return denied;
  }
  auto request = std::make_unique<etcdserverpb::InternalRaftRequest>();
  request->mutable_downgrade_info_set()->set_enabled(!target.empty());
  request->mutable_downgrade_info_set()->set_ver(target);
  co_return co_await ProposeUnchecked(server(), call, std::move(request));
}

Task<grpc::Status> MaintenanceService::Snapshot(StreamCall& call) {
  ByteBuffer bytes;
  const bool received = co_await call.Read(&bytes);
  if (!received) co_return ToStatus(Error::kContextCanceled);
  etcdserverpb::SnapshotRequest request;
  const grpc::Status parsed = call.Parse(bytes, &request);
  if (!parsed.ok()) co_return parsed;
  {
    absl::MutexLock lock(&mutex_);
    if (snapshots_ == kMaxSnapshots) co_return ToStatus(Error::kTooManyRequests);
    ++snapshots_;
  }
  const Error caught_up = co_await CatchUp(server(), call.loop(), call.deadline());
  WarnUnlessCaughtUp("Snapshot", caught_up);
  SnapshotStream snapshot(&server(), &authenticator(), &call);
  const grpc::Status status = co_await snapshot.Run();
  absl::MutexLock lock(&mutex_);
  --snapshots_;
  co_return status;
}

void MaintenanceService::DefragmentStarted() {
  if (!server().config().stop_grpc_service_on_defrag) return;
  absl::MutexLock lock(&mutex_);
  if (++defragmenting_ == 1) set_serving_(false);
}

void MaintenanceService::DefragmentEnded() {
  if (!server().config().stop_grpc_service_on_defrag) return;
  absl::MutexLock lock(&mutex_);
  if (--defragmenting_ == 0) set_serving_(true);
}

}  // namespace kvorum::api
