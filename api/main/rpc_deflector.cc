#include "api/main/rpc_deflector.h"

#include <absl/hash/hash.h>

#include <string>
#include <tuple>
#include <utility>

#include "api/rpc/service.h"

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

}  // namespace

bool RpcDeflector::Deflects(const GrpcConnection::Begun& call) {
  if (server_.SheddingReason() == server::Error::kOk) return false;
  if (call.route == nullptr || !IsPortable(*call.route)) return false;
  if (!call.request.refusal.ok() || call.request.bytes.size() > kMaxRequestBytes) return false;
  const CallContext& context = call.stream->context();
  // Other libraries may report the reset instead of retrying, which would hide the reason.
  if (!IsGoClient(context)) return false;
  using Identity = std::tuple<const void*, const void*, std::string>;
  return IsFirstAttempt(
      absl::Hash<Identity>()({context.client.get(), call.route, call.request.bytes.ToString()}));
}

bool RpcDeflector::IsFirstAttempt(size_t hash) {
  const TimePoint now = SystemClock().Now();
  if (now >= interval_end_) {
    previous_ = std::exchange(current_, {});
    if (now >= interval_end_ + kInterval) previous_.clear();
    interval_end_ = now + kInterval;
  }
  return !previous_.contains(hash) && current_.size() < kMaxRequests &&
         current_.insert(hash).second;
}

}  // namespace kvorum::api
