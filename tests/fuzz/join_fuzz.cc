// Fuzzes the messages of --auto-join, and the decisions that are based on them.
#include "base/check.h"
#include "features/join/newcomer/decision.h"
#include "features/join/service/admission.h"
#include "tests/fuzz/target.h"

namespace kvorum::join::join_fuzz {
namespace {

const server::MemberInfo& Local() {
  static const auto* const member =
      new server::MemberInfo{.id = MemberId(2), .name = "b", .peer_urls = {"http://b:2380"}};
  return *member;
}

void TakeRequest(const Request& request) {
  // Escaping can push a message over the size limit.
  if (const StatusOr<Request> again = ParseRequest(Encode(request)); again.ok()) {
    CHECK(again->sender.id == request.sender.id && again->sender.name == request.sender.name);
  }
  LeaderView view{.self = Local().id, .cluster = ClusterId(7)};
  view.table.members[Local().id] = Local();
  CHECK(Admit(request, view).action != Admission::Action::kRemove);  // Nobody has been silent.
}

void TakeResponse(const Response& response) {
  for (const Phase phase : {Phase::kEmpty, Phase::kPrepared, Phase::kDamaged}) {
    const Decision decision = Decide(
        {.self = {.phase = phase, .id = Local().id, .name = "b", .peer_urls = Local().peer_urls},
         .list = {{"a", {"http://a:2380"}}, {"b", Local().peer_urls}},
         .has_listened = true,
         .responses = {{"http://a:2380", response}}});
    CHECK(!response.sender.has_data || !decision.confirms_list);
  }
}

}  // namespace

KVORUM_FUZZ(join, bytes) {
  if (const auto request = ParseRequest(bytes); request.ok()) TakeRequest(*request);
  if (const auto response = ParseResponse(bytes); response.ok()) {
    TakeResponse(*response);
  }
}

}  // namespace kvorum::join::join_fuzz
