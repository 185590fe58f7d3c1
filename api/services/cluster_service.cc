#include "api/services/cluster_service.h"

#include <algorithm>

#include "base/clock.h"
#include "base/go/urls.h"
#include "server/auth/forwarded_credential.h"

namespace kvorum::api {

using server::Error;

ClusterService::ClusterService(const ServiceContext& context)
    : Service(context, "etcdserverpb.Cluster") {
  Add(UnaryMethod{.name = "MemberList",
                  .handle = Handler(&ClusterService::MemberList),
                  .required_role = RequiredRole::kNone});  // Checked after the read index.
  // The other methods require the root role.
  Add(UnaryMethod{.name = "MemberAdd", .handle = Handler(&ClusterService::MemberAdd)});
  Add(UnaryMethod{.name = "MemberRemove", .handle = Handler(&ClusterService::MemberRemove)});
  Add(UnaryMethod{.name = "MemberUpdate", .handle = Handler(&ClusterService::MemberUpdate)});
  Add(UnaryMethod{.name = "MemberPromote", .handle = Handler(&ClusterService::MemberPromote)});
}

namespace {

void FillMember(const server::MemberInfo& info, etcdserverpb::Member* member) {
  member->set_id(info.id.value());
  member->set_name(info.name);
  for (const std::string& url : info.peer_urls) member->add_peerurls(url);
  for (const std::string& url : info.client_urls) member->add_clienturls(url);
  member->set_islearner(info.is_learner);
}

}  // namespace

Task<Reply> ClusterService::MemberList(UnaryCall& call) {
  etcdserverpb::MemberListRequest request;
  const grpc::Status parsed = call.Parse(&request);
  if (!parsed.ok()) co_return parsed;
  if (request.linearizable()) {
    const Error error = co_await WaitLinearizable(server(), call.loop(), call.deadline());
    // The operator needs the list to remove the rejecting member.
    if (error != Error::kOk && error != Error::kEmptyBootstrap) co_return error;
  }
  // After the wait: authentication may have been enabled meanwhile.
  if (authenticator().enabled()) {
    const Error denied = co_await authenticator().Admit(call, RequiredRole::kUsers);
    if (denied != Error::kOk) co_return denied;
  }
  etcdserverpb::MemberListResponse response;
  ListMembers(&response);
  co_return response;
}

template <typename Response>
void ClusterService::ListMembers(Response* response) {
  std::vector<server::MemberInfo> members = server().Members();
  std::sort(members.begin(), members.end(),
            [](const auto& a, const auto& b) { return a.id < b.id; });
  interceptors().FillHeaderWithoutRevision(response->mutable_header());
  for (const server::MemberInfo& info : members) FillMember(info, response->add_members());
}

template <typename Response>
Task<Reply> ClusterService::Change(UnaryCall& call, const server::MemberChange& change) {
  WaitFor<server::ProposalWaiter> wait(call.loop());
  wait.caller = call.observed.CallerForProposal();
  const TimePoint deadline = call.deadline();
  co_await wait.Until([&] { server().ChangeMember(change, deadline, &wait); });
  if (wait.error != Error::kOk) co_return wait.error;
  Response response;
  ListMembers(&response);
  co_return response;
}

Task<Reply> ClusterService::MemberAdd(UnaryCall& call) {
  etcdserverpb::MemberAddRequest request;
  const grpc::Status parsed = call.Parse(&request);
  if (!parsed.ok()) co_return parsed;
  const auto urls = ParseUrlList({request.peerurls().begin(), request.peerurls().end()});
  if (!urls.ok()) co_return Error::kMemberBadUrls;
  server::MemberChange change;
  change.kind = request.islearner() ? server::MemberChange::Kind::kAddLearner
                                    : server::MemberChange::Kind::kAdd;
  change.peer_urls = UrlTexts(*urls);
  change.id = server::ComputeMemberId(change.peer_urls, "", SystemClock().WallNow());
  WaitFor<server::ProposalWaiter> wait(call.loop());
  wait.caller = call.observed.CallerForProposal();
  const TimePoint deadline = call.deadline();
  co_await wait.Until([&] { server().ChangeMember(change, deadline, &wait); });
  if (wait.error != Error::kOk) co_return wait.error;
  etcdserverpb::MemberAddResponse response;
  ListMembers(&response);
  const server::MemberInfo added{
      .id = change.id, .peer_urls = change.peer_urls, .is_learner = request.islearner()};
  FillMember(added, response.mutable_member());
  co_return response;
}

Task<Reply> ClusterService::MemberRemove(UnaryCall& call) {
  etcdserverpb::MemberRemoveRequest request;
  const grpc::Status parsed = call.Parse(&request);
  if (!parsed.ok()) co_return parsed;
  server::MemberChange change;
  change.kind = server::MemberChange::Kind::kRemove;
  change.id = MemberId(request.id());
  co_return co_await Change<etcdserverpb::MemberRemoveResponse>(call, change);
}

Task<Reply> ClusterService::MemberUpdate(UnaryCall& call) {
  etcdserverpb::MemberUpdateRequest request;
  const grpc::Status parsed = call.Parse(&request);
  if (!parsed.ok()) co_return parsed;
  server::MemberChange change;
  change.kind = server::MemberChange::Kind::kUpdate;
  change.id = MemberId(request.id());
  change.peer_urls.assign(request.peerurls().begin(), request.peerurls().end());
  co_return co_await Change<etcdserverpb::MemberUpdateResponse>(call, change);
}

Task<Reply> ClusterService::MemberPromote(UnaryCall& call) {
  etcdserverpb::MemberPromoteRequest request;
  const grpc::Status parsed = call.Parse(&request);
  if (!parsed.ok()) co_return parsed;
  server::MemberChange change;
  change.kind = server::MemberChange::Kind::kPromote;
  change.id = MemberId(request.id());
  const std::optional<std::string_view> token = TokenOf(call.context);
  change.token =
      token ? server::ForwardToken(*token)
            : server::ForwardCertificateUser(authenticator().IdentifyNow(call.context).username);
  co_return co_await Change<etcdserverpb::MemberPromoteResponse>(call, change);
}

}  // namespace kvorum::api
