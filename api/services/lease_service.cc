#include "api/services/lease_service.h"

#include <span>
#include <utility>

namespace kvorum::api {

using server::Error;

LeaseService::LeaseService(const ServiceContext& context)
    : Service(context, "etcdserverpb.Lease"), access_(context) {
  Add(UnaryMethod{.name = "LeaseGrant",
                  .handle = Handler(&LeaseService::Grant),
                  .required_role = RequiredRole::kUsers});
  Add(UnaryMethod{.name = "LeaseRevoke",
                  .handle = Handler(&LeaseService::Revoke),
                  .required_role = RequiredRole::kUsers});
  Add(UnaryMethod{.name = "LeaseTimeToLive",
                  .handle = Handler(&LeaseService::TimeToLive),
                  .required_role = RequiredRole::kUsers});
  Add(UnaryMethod{.name = "LeaseLeases",
                  .handle = Handler(&LeaseService::Leases),
                  .required_role = RequiredRole::kUsers});
  // Each renewal is authorized separately.
  Add(StreamMethod{.name = "LeaseKeepAlive",
                   .handle = Handler(&LeaseService::KeepAlive),
                   .required_role = RequiredRole::kNone});
}

Task<Reply> LeaseService::Grant(UnaryCall& call) {
  auto request = std::make_unique<etcdserverpb::InternalRaftRequest>();
  const grpc::Status parsed = call.Parse(request->mutable_lease_grant());
  if (!parsed.ok()) co_return parsed;
  if (request->lease_grant().id() == 0) {
    request->mutable_lease_grant()->set_id(server().NewLeaseId().value());
  }
  co_return co_await ProposeInTurn(call, std::move(request));
}

Task<Reply> LeaseService::Revoke(UnaryCall& call) {
  auto request = std::make_unique<etcdserverpb::InternalRaftRequest>();
  const grpc::Status parsed = call.Parse(request->mutable_lease_revoke());
  if (!parsed.ok()) co_return parsed;
  if (server().config().priority_request) co_return co_await Propose(call, std::move(request));
  co_return co_await ProposeInTurn(call, std::move(request));
}

// An unknown lease is not an error: its TTL is -1. A lease can have any number of keys.
Task<Reply> LeaseService::TimeToLive(UnaryCall& call) {
  etcdserverpb::LeaseTimeToLiveRequest request;
  const grpc::Status parsed = call.Parse(&request);
  if (!parsed.ok()) co_return parsed;
  if (request.keys()) {
    const Error entered = co_await EnterReadPool(server());
    if (entered != Error::kOk) co_return entered;
    call.observed.lease = request.id();
    const LeaseId lease(request.id());
    const Error denied = co_await access_.AdmitRead(call, std::span(&lease, 1));
    if (denied != Error::kOk) co_return denied;
  }
  WaitFor<server::LeaseTimeToLiveWaiter> wait(call.loop());
  const TimePoint deadline = call.deadline();
  co_await wait.Until(
      [&] { server().LeaseTimeToLive(LeaseId(request.id()), request.keys(), deadline, &wait); });
  const Error error = wait.error;
  if (error != Error::kOk && error != Error::kLeaseNotFound) co_return error;
  server::LeaseTimeToLiveResult& result = wait.result;
  // Even a few keys can be large. If the pool is full, the response is encoded on this thread.
  if (!result.keys.empty()) co_await EnterReadPool(server());
  if (const Error denied = access_.MayReadKeysNow(call, result.keys); denied != Error::kOk)
    co_return denied;
  etcdserverpb::LeaseTimeToLiveResponse response;
  interceptors().FillHeader(response.mutable_header());
  response.set_id(request.id());
  response.set_ttl(error == Error::kOk ? result.ttl_seconds : -1);
  response.set_grantedttl(error == Error::kOk ? result.granted_ttl_seconds : 0);
  for (std::string& key : result.keys) response.add_keys(std::move(key));
  co_return response;
}

Task<Reply> LeaseService::Leases(UnaryCall& call) {
  etcdserverpb::LeaseLeasesRequest request;
  const grpc::Status parsed = call.Parse(&request);
  if (!parsed.ok()) co_return parsed;
  const Error entered = co_await EnterReadPool(server());  // May sort a million leases.
  if (entered != Error::kOk) co_return entered;
  const std::vector<LeaseId> leases = server().Leases();
  if (authenticator().enabled()) {
    const Error denied = co_await access_.AdmitRead(call, leases);
    if (denied != Error::kOk) co_return denied;
  }
  etcdserverpb::LeaseLeasesResponse response;
  interceptors().FillHeader(response.mutable_header());
  for (const LeaseId id : leases) response.add_leases()->set_id(id.value());
  co_return response;
}

Task<grpc::Status> LeaseService::KeepAlive(StreamCall& call) {
  KeepAlivePipeline pipeline(&call, &server(), &SystemClock(), &renewals_ahead_);
  const grpc::Status status = co_await ReadKeepAlives(call, pipeline);
  co_await pipeline.Drain();
  co_return call.FinalStatus(status);
}

// The header is filled before the renewal, so that its revision is not newer than the state that
// the renewal saw.
Task<grpc::Status> LeaseService::ReadKeepAlives(StreamCall& call, KeepAlivePipeline& pipeline) {
  ByteBuffer bytes;
  for (;;) {
    const bool received = co_await call.Read(&bytes);
    if (!received) co_return grpc::Status::OK;
    etcdserverpb::LeaseKeepAliveRequest request;
    const grpc::Status parsed = call.Parse(bytes, &request);
    if (!parsed.ok()) {
      OnReceiveFailure("lease-keepalive", parsed);
      co_return parsed;
    }
    const bool open = co_await pipeline.WaitForCapacity();
    if (!open) co_return grpc::Status::OK;

    if (authenticator().enabled()) {
      call.observed.lease = request.id();
      co_await call.loop().Switch();  // Other streams get a turn before the check, not after it.
      const Error denied = co_await access_.AdmitRenewal(call, LeaseId(request.id()));
      if (denied != Error::kOk) co_return ToStatus(denied);
    }

    etcdserverpb::LeaseKeepAliveResponse response;
    interceptors().FillHeader(response.mutable_header());
    response.set_id(request.id());
    pipeline.Add(std::move(response));
  }
}

}  // namespace kvorum::api
