#include "features/console/diagnose_request.h"

#include <algorithm>
#include <set>
#include <utility>

#include "base/strings.h"
#include "features/health/responses.h"
#include "net/protojson/json_parser.h"
#include "proto/console.pb.h"

namespace kvorum::console {
namespace {

using kvorumpb::SurveyedMember;

int CountEntries(const SurveyedMember& surveyed) {
  int conditions = 0;
  for (const kvorumpb::Condition& condition : surveyed.describe().conditions()) {
    conditions += std::max(condition.members_size(), 1);
  }
  return conditions + surveyed.describe().prefix_quotas_size() + surveyed.member().peerurls_size() +
         surveyed.member().clienturls_size() + surveyed.status().errors_size() +
         surveyed.describe().disks_size() + surveyed.describe().certificates_size() +
         surveyed.describe().shared_settings_size() + surveyed.failures_size();
}

Status CheckMembers(const kvorumpb::DiagnoseRequest& request) {
  if (request.members_size() > kMaxMembers) {
    return absl::InvalidArgumentError(StrCat("there are more than ", kMaxMembers, " members"));
  }
  if (request.failed_endpoints_size() + request.outsiders_size() > kMaxEntries) {
    return absl::InvalidArgumentError("there are too many endpoints");
  }
  std::set<uint64_t> ids;
  int total = 0;
  for (const SurveyedMember& surveyed : request.members()) {
    const uint64_t id = surveyed.member().id();
    if (!ids.insert(id).second) {
      return absl::InvalidArgumentError(StrCat("member ", HexId(id), " occurs twice"));
    }
    const int entries = CountEntries(surveyed);
    total += entries;
    if (entries > kMaxEntriesPerMember || total > kMaxEntries) {
      return absl::InvalidArgumentError(
          "there are too many URLs, errors, disks, certificates and failures");
    }
  }
  return absl::OkStatus();
}

// Returns the cluster of the first member that has responded for itself, or 0.
ClusterId ClusterOf(const kvorumpb::DiagnoseRequest& request) {
  for (const SurveyedMember& surveyed : request.members()) {
    const etcdserverpb::ResponseHeader& header = surveyed.status().header();
    if (surveyed.has_status() && header.member_id() == surveyed.member().id()) {
      return ClusterId(header.cluster_id());
    }
  }
  return {};
}

health::MemberState SurveyedState(const SurveyedMember& surveyed) {
  health::MemberState state = health::StateOf(surveyed.status());
  state.read_error = surveyed.read_error();
  if (surveyed.has_largest_key()) {
    state.largest_key = {.key = surveyed.largest_key().key(),
                         .history_bytes = surveyed.largest_key().history_bytes(),
                         .revisions = surveyed.largest_key().revisions()};
  }
  if (surveyed.has_describe()) {
    health::AddDescription(surveyed.describe(), &state);
    return state;
  }
  if (surveyed.program() == "etcd") state.program = health::Program::kEtcd;
  state.describe_error = surveyed.describe_error();
  if (surveyed.has_served_certificate()) {
    const kvorumpb::Certificate& served = surveyed.served_certificate();
    AddServedCertificate(served.subject(), served.not_before(), served.not_after(), &state);
  }
  return state;
}

health::Failure ConvertFailure(const kvorumpb::EndpointFailure& failure) {
  return {.endpoint = failure.endpoint(),
          .cause = failure.cause(),
          .leaderless = failure.leaderless(),
          .running = failure.running(),
          .affects_clients = failure.affects_clients()};
}

health::Member ConvertMember(const SurveyedMember& surveyed, ClusterId cluster) {
  health::Member member = health::MemberOf(surveyed.member());
  if (surveyed.has_status()) {
    health::MemberState state = SurveyedState(surveyed);
    if (state.cluster == cluster && state.id == member.id) {
      member.state = std::move(state);
      member.endpoint = surveyed.endpoint();
      member.is_relayed = !surveyed.failures().empty();
    } else {
      member.failures.push_back(Misdirected(surveyed.endpoint(), state, cluster));
    }
  }
  for (const kvorumpb::EndpointFailure& failure : surveyed.failures()) {
    member.failures.push_back(ConvertFailure(failure));
  }
  return member;
}

}  // namespace

StatusOr<health::ClusterView> ParseDiagnoseRequest(std::string_view json) {
  kvorumpb::DiagnoseRequest request;
  RETURN_IF_ERROR(protojson::ParseJsonText(json, &request));
  RETURN_IF_ERROR(CheckMembers(request));
  health::ClusterView view = {.id = ClusterOf(request),
                              .list_error = request.list_error(),
                              .committed = Index(request.committed())};
  for (const SurveyedMember& surveyed : request.members()) {
    view.members.push_back(ConvertMember(surveyed, view.id));
  }
  for (const kvorumpb::EndpointFailure& failure : request.failed_endpoints()) {
    view.failed_endpoints.push_back(ConvertFailure(failure));
  }
  for (const kvorumpb::Outsider& outsider : request.outsiders()) {
    view.outsiders.push_back({.endpoint = outsider.endpoint(),
                              .cluster = ClusterId(outsider.header().cluster_id()),
                              .id = MemberId(outsider.header().member_id())});
  }
  CompleteView(&view);
  return view;
}

}  // namespace kvorum::console
