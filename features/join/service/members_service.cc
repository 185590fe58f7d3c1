#include "features/join/service/members_service.h"

#include <utility>

#include "base/url_credentials.h"
#include "base/utf8.h"
#include "features/join/service/service.h"
#include "proto/kvorum.pb.h"

namespace kvorum::join {

MembersService::MembersService(const api::ServiceContext& context, join::Service* service)
    : api::Service(context, "kvorumpb.Members"), service_(*service) {
  Add(api::UnaryMethod{.name = "Drain",
                       .handle = Handler(&MembersService::Drain),
                       .on_learner = api::OnLearner::kServed});
}

api::Task<api::Reply> MembersService::Drain(api::UnaryCall& call) {
  kvorumpb::DrainRequest request;
  const grpc::Status parsed = call.Parse(&request);
  if (!parsed.ok()) co_return parsed;
  const DrainRequest drain{.member = request.member(),
                           .user = call.context.user,
                           .certificate_name = std::string(call.context.certificate_name()),
                           .address = std::string(call.context.client_address())};
  DrainState state;
  const auto start = [&](api::Tag* tag) {
    service_.Drain(drain, [&state, loop = &call.loop(), tag](DrainState result) {
      state = std::move(result);
      loop->Post(tag, true);
    });
    return api::Progress::kPending;
  };
  co_await api::Operation(start);

  kvorumpb::DrainResponse response;
  interceptors().FillHeaderWithoutRevision(response.mutable_header());
  response.set_id(state.id.value());
  response.set_removed(state.removed);
  response.set_refused(state.refused);
  response.set_detail(Utf8OrEscaped(MaskUrlCredentials(state.detail)));
  for (const server::MemberInfo& member : server().Members()) {
    if (member.id == state.id) continue;
    for (const std::string& url : member.client_urls) {
      response.add_client_urls(Utf8OrEscaped(MaskUrlCredentials(url)));
    }
  }
  co_return response;
}

}  // namespace kvorum::join
