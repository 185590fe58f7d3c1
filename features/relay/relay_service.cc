#include "features/relay/relay_service.h"

#include <algorithm>
#include <utility>

#include "api/services/waiter_queue.h"
#include "base/serialize.h"
#include "features/relay/methods.h"
#include "features/relay/relay.h"

namespace kvorum::relay {
namespace {

// Added to the request timeout, so that the answering member's own timeout expires first.
constexpr Duration kTimeoutMargin = std::chrono::seconds(8);
// The maximum in proto/activity.proto. The answering member rejects longer samples.
constexpr int64_t kMaxSampleMilliseconds = 60'000;

}  // namespace

RelayService::RelayService(const api::ServiceContext& context, Relay* relay)
    : api::Service(context, "kvorumpb.Relay"), relay_(*relay) {
  // As a stream, the RPC is cancelled when its client leaves, and is not logged as a slow request.
  // Every relayed method requires a user, so anonymous clients are denied before they use the peer
  // port.
  Add(api::StreamMethod{.name = "Ask",
                        .handle = Handler(&RelayService::Ask),
                        .on_learner = api::OnLearner::kServed,
                        .kind = api::CallKind::kUnary,
                        .required_role = api::RequiredRole::kUsers});
}

api::Task<grpc::Status> RelayService::Ask(api::StreamCall& call) {
  kvorumpb::RelayRequest request;
  const grpc::Status read = co_await api::ReadRequest(call, &request);
  if (!read.ok()) co_return read;
  if (MethodOf(request) == nullptr) {
    co_return RelayError(grpc::StatusCode::INVALID_ARGUMENT, "there is no request to relay");
  }
  if (call.over()) co_return api::ToStatus(server::Error::kContextCanceled);

  Outcome outcome;
  const auto send = [&](api::Tag* tag) {
    const uint64_t id = relay_.Send(
        {.request = request, .caller = CallerOf(call.context), .timeout = TimeoutOf(request)},
        [&outcome, loop = &call.loop(), tag](Outcome result) {
          outcome = std::move(result);
          loop->Post(tag, true);
        });
    call.OnDone([this, id] { relay_.Cancel(id); });
    return api::Progress::kPending;
  };
  co_await api::Operation(send);
  call.OnDone(nullptr);
  if (!outcome.status.ok()) co_return outcome.status;

  kvorumpb::RelayResponse response;
  if (!ParseMessage(outcome.response, InnerResponse(request, &response))) {
    co_return RelayError(grpc::StatusCode::UNAVAILABLE, "the member's response is malformed");
  }
  interceptors().FillHeader(response.mutable_header());
  co_return co_await api::Respond(call, response);
}

Caller RelayService::CallerOf(const api::CallContext& context) const {
  Caller caller = {.address = std::string(context.client_address()),
                   .certificate_name = std::string(context.certificate_name())};
  if (const std::optional<std::string_view> token = api::TokenOf(context)) {
    caller.token = std::string(*token);
  } else {
    caller.is_certificate_user = !authenticator().IdentifyNow(context).username.empty();
  }
  return caller;
}

Duration RelayService::TimeoutOf(const kvorumpb::RelayRequest& request) const {
  const std::chrono::milliseconds sample(
      std::clamp<int64_t>(request.activity().duration_milliseconds(), 0, kMaxSampleMilliseconds));
  return std::min<Duration>(server().config().request_timeout() + kTimeoutMargin + sample,
                            kMaxTimeout);
}

}  // namespace kvorum::relay
