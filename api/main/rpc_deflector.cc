#include "api/main/rpc_deflector.h"

#include <absl/hash/hash.h>

#include <string>
#include <tuple>

#include "api/rpc/service.h"
#include "api/wire/wire.h"
#include "server/for_each_put.h"

namespace kvorum::api {
namespace {

// Returns true if any member can serve the method equally. Keepalive streams work on this member,
// and the other services include methods that are meant for one member.
bool IsPortable(const Route& route) {
  const std::string& service = route.service->full_name();
  if (service == "etcdserverpb.Lease") return !route.is_stream;
  return service == "etcdserverpb.KV" || service == "etcdserverpb.Watch" ||
         service == "etcdserverpb.Auth" || service == "etcdserverpb.Cluster" ||
         service == "v3lockpb.Lock" || service == "v3electionpb.Election";
}

bool NeedsSpace(const Routes& routes, const GrpcConnection::Begun& call) {
  for (const char* path :
       {"/etcdserverpb.KV/Put", "/etcdserverpb.Lease/LeaseGrant", "/v3lockpb.Lock/Lock",
        "/v3electionpb.Election/Campaign", "/v3electionpb.Election/Proclaim"}) {
    if (call.route == routes.Find(path)) return true;
  }
  if (call.route != routes.Find("/etcdserverpb.KV/Txn") || call.request.compressed) return false;
  etcdserverpb::TxnRequest txn;
  if (!Decode(call.request.bytes, &txn).ok()) return false;
  bool has_put = false;
  server::ForEachPut(txn, [&has_put](const auto&) { has_put = true; });
  return has_put;
}

}  // namespace

bool RpcDeflector::Deflects(const GrpcConnection::Begun& call) {
  const server::Error reason = server_.SheddingReason();
  // After an empty bootstrap, the other endpoints are quarantined too or belong to another cluster.
  // They would deflect the retry, even of the `member remove` that ends the quarantine.
  if (reason == server::Error::kOk || reason == server::Error::kEmptyBootstrap) return false;
  if (call.route == nullptr || !IsPortable(*call.route)) return false;
  if (!call.request.refusal.ok() || call.request.bytes.size() > kMaxRequestBytes) return false;
  const CallContext& context = call.stream->context();
  // Other libraries may report the reset instead of retrying, which would hide the reason.
  if (!IsGoClient(context)) return false;
  // The retry fails if it is deflected too, so a request that this member can serve must stay.
  if (reason == server::Error::kNoSpace && !NeedsSpace(routes_, call)) return false;
  using Identity = std::tuple<const void*, const void*, std::string>;
  return IsFirstAttempt(
      absl::Hash<Identity>()({context.client.get(), call.route, call.request.bytes.ToString()}));
}

bool RpcDeflector::IsFirstAttempt(size_t hash) {
  const TimePoint now = SystemClock().Now();
  if (now >= next_cleanup_) {
    next_cleanup_ = now + kRetryTime;
    absl::erase_if(retry_until_, [now](const auto& entry) { return entry.second <= now; });
  }
  if (retry_until_.size() >= kMaxRequests) return false;
  TimePoint& until = retry_until_[hash];
  if (now < until) return false;
  until = now + kRetryTime;
  return true;
}

}  // namespace kvorum::api
