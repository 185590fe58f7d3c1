#include "api/main/rpc_deflector.h"

#include <absl/hash/hash.h>

#include <algorithm>
#include <initializer_list>
#include <string>

#include "api/rpc/service.h"
#include "api/wire/errors.h"
#include "api/wire/wire.h"
#include "server/apply/compaction_claim.h"
#include "server/for_each_put.h"

namespace kvorum::api {
namespace {

using server::Error;

// The attempts of one request have the same deadline, apart from their different network delays.
constexpr Duration kDeadlinePrecision = std::chrono::milliseconds(64);
constexpr Duration kLastAttemptTime = std::chrono::milliseconds(100);
// etcdctl's default. It prints a warning for each attempt, so it should not need all 100.
constexpr Duration kToolTimeout = std::chrono::seconds(5);
// grpc-go does not keep a larger request for a retry.
constexpr size_t kMaxResetRequestBytes = 200 << 10;

// Returns true if any member can serve the method equally. Keepalive streams work on this member,
// and the other services include methods that are meant for one member.
bool IsPortable(const Route& route) {
  const std::string& service = route.service->full_name();
  if (service == "etcdserverpb.Lease") return !route.is_stream;
  return service == "etcdserverpb.KV" || service == "etcdserverpb.Watch" ||
         service == "etcdserverpb.Auth" || service == "etcdserverpb.Cluster" ||
         service == "v3lockpb.Lock" || service == "v3electionpb.Election";
}

bool CallsAnyOf(const Routes& routes, const GrpcConnection::Begun& call,
                std::initializer_list<const char*> paths) {
  return std::ranges::any_of(paths,
                             [&](const char* path) { return call.route == routes.Find(path); });
}

bool IsRepeatedAfterUnavailable(const Routes& routes, const GrpcConnection::Begun& call) {
  return CallsAnyOf(
      routes, call,
      {"/etcdserverpb.KV/Range", "/etcdserverpb.KV/RangeStream", "/etcdserverpb.Watch/Watch",
       "/etcdserverpb.Lease/LeaseTimeToLive", "/etcdserverpb.Cluster/MemberList",
       "/etcdserverpb.Auth/Authenticate", "/v3electionpb.Election/Observe"});
}

// `except_claim` excludes the write that precedes a compaction, which a full member admits.
bool NeedsSpace(const Routes& routes, const GrpcConnection::Begun& call,
                bool except_claim = false) {
  if (CallsAnyOf(routes, call,
                 {"/etcdserverpb.KV/Put", "/etcdserverpb.Lease/LeaseGrant", "/v3lockpb.Lock/Lock",
                  "/v3electionpb.Election/Campaign", "/v3electionpb.Election/Proclaim"})) {
    return true;
  }
  if (call.route != routes.Find("/etcdserverpb.KV/Txn") || call.request.compressed) return false;
  etcdserverpb::InternalRaftRequest request;
  if (!Decode(call.request.bytes, request.mutable_txn()).ok()) return false;
  if (except_claim && server::IsCompactionClaim(request)) return false;
  bool has_put = false;
  server::ForEachPut(request.txn(), [&has_put](const auto&) { has_put = true; });
  return has_put;
}

}  // namespace

bool RpcDeflector::NoteIfMisplaced(const GrpcConnection::Begun& call) {
  const Error reason = server_.SheddingReason();
  if (reason == Error::kOk || call.route == nullptr || !IsPortable(*call.route)) return false;
  if (reason == Error::kNoSpace && !NeedsSpace(routes_, call)) return false;
  if (misplaced_.size() < RecentAttempts::kMaxRequests) {
    misplaced_.emplace(call.stream->context().client_address());
  }
  return true;
}

bool RpcDeflector::Deflects(const GrpcConnection::Begun& call) {
  if (!NoteIfMisplaced(call) || !call.request.refusal.ok()) return false;
  const Error reason = server_.SheddingReason();
  // After an empty bootstrap, the other endpoints are quarantined too or belong to another cluster.
  // They would deflect the retry, even of the `member remove` that ends the quarantine.
  if (reason == Error::kOk || reason == Error::kEmptyBootstrap) return false;
  const CallContext& context = call.stream->context();
  // Other libraries would report the deflection instead of retrying.
  if (!IsGoClient(context)) return false;
  const TimePoint now = SystemClock().Now();
  const auto hash = [&] {
    return absl::HashOf(context.client.get(), call.route, call.request.bytes.ToString(),
                        context.deadline.time_since_epoch() / kDeadlinePrecision);
  };
  if (IsRepeatedAfterUnavailable(routes_, call)) return attempts_.IsFirst(hash(), now);

  // Without clientv3's interceptor, or without time for its backoff, only grpc-go's retry remains.
  if (!context.Find("client-api-version") || context.deadline < now + kLastAttemptTime) {
    return call.request.bytes.size() <= kMaxResetRequestBytes &&
           attempts_.IsFirst(
               absl::HashOf(context.client.get(), call.route, call.request.bytes.ToString()), now);
  }
  const Error cause = reason == Error::kDiskExhausted ? Error::kNoSpace : reason;
  // Identical requests without their own deadlines can pass for retries, and must not fail for it.
  const bool can_wait = cause == Error::kNoSpace && context.deadline > now + kToolTimeout &&
                        NeedsSpace(routes_, call, /*except_claim=*/true);
  if (!can_wait && attempts_.KeepsReturning(hash(), now)) return false;
  call.stream->Finish({grpc::CANCELLED, std::string(DescribeError(cause).text)});
  return true;
}

bool RecentAttempts::IsFirst(size_t hash, TimePoint now) {
  Attempt* const latest = FindOrAdd(hash, now);
  if (latest == nullptr || now < latest->at + kRetryTime) return false;
  latest->at = now;
  return true;
}

bool RecentAttempts::KeepsReturning(size_t hash, TimePoint now) {
  Attempt* const latest = FindOrAdd(hash, now);
  if (latest == nullptr) return false;
  const bool is_retry = now >= latest->at + kMinBackoff && now < latest->at + kRetryTime;
  *latest = {.at = now, .retries = is_retry ? latest->retries + 1 : 0};
  return latest->retries >= kMaxRetries;
}

RecentAttempts::Attempt* RecentAttempts::FindOrAdd(size_t hash, TimePoint now) {
  if (now >= next_cleanup_) {
    next_cleanup_ = now + kRetryTime;
    absl::erase_if(latest_, [now](const auto& old) { return old.second.at + kRetryTime <= now; });
  }
  return latest_.size() < kMaxRequests ? &latest_[hash] : nullptr;
}

}  // namespace kvorum::api
