#include "features/join/protocol/messages.h"

#include <algorithm>
#include <array>
#include <limits>
#include <span>
#include <utility>

#include <nlohmann/json.hpp>

#include "base/go/urls.h"
#include "base/strings.h"
#include "features/join/protocol/join_port.h"

namespace kvorum::join {
namespace {

using Json = nlohmann::json;

// Each array has the order of its enum.
constexpr std::array<std::string_view, 4> kPhaseNames = {"empty", "prepared", "running", "damaged"};
constexpr std::array<std::string_view, 5> kVerdictNames = {"wait", "confirm_former", "removed",
                                                           "not_a_member", "assigned"};
constexpr std::array<std::string_view, 24> kReasonNames = {"starting",
                                                           "no_list",
                                                           "not_listed",
                                                           "single_member",
                                                           "wrong_size",
                                                           "peer_unreachable",
                                                           "settings_differ",
                                                           "peer_has_data",
                                                           "different_clusters",
                                                           "unsupported_member",
                                                           "no_leader",
                                                           "quorum_lost",
                                                           "former_member_active",
                                                           "learner_limit",
                                                           "url_unverified",
                                                           "refused",
                                                           "cluster_full",
                                                           "backup_exists",
                                                           "backup_failed",
                                                           "restoring",
                                                           "cluster_exists",
                                                           "id_unverified",
                                                           "cannot_start",
                                                           "quota_too_low"};
static_assert(kReasonNames.size() == static_cast<size_t>(Reason::kQuotaTooLow) + 1);

// Reads the fields of one JSON object. An invalid or missing field sets `*error` and yields a
// default value.
class FieldReader {
 public:
  FieldReader(const Json& object, Status* error) : object_(object), error_(error) {}

  uint64_t Number(const char* key) const {
    const Json* const value = Find(key, Json::value_t::number_unsigned);
    return value == nullptr ? 0 : value->get<uint64_t>();
  }
  bool Bool(const char* key) const {
    const Json* const value = Find(key, Json::value_t::boolean);
    return value != nullptr && value->get<bool>();
  }
  bool OptionalBool(const char* key) const { return object_.contains(key) && Bool(key); }
  std::vector<MemberId> Ids(const char* key) const {
    std::vector<MemberId> ids;
    for (const Json* const item : Items(key)) {
      item->is_number_unsigned() ? ids.push_back(MemberId(item->get<uint64_t>())) : Fail(key);
    }
    return ids;
  }
  std::string Text(const char* key) const {
    const Json* const value = Find(key, Json::value_t::string);
    return value == nullptr ? "" : value->get<std::string>();
  }
  template <typename Enum>
  Enum Choice(const char* key, std::span<const std::string_view> names) const {
    const auto found = std::find(names.begin(), names.end(), Text(key));
    if (found != names.end()) return static_cast<Enum>(found - names.begin());
    Fail(key);
    return Enum();
  }
  FieldReader Object(const char* key) const {
    const Json* const value = Find(key, Json::value_t::object);
    return {value == nullptr ? object_ : *value, error_};
  }
  std::vector<FieldReader> Objects(const char* key) const {
    std::vector<FieldReader> readers;
    for (const Json* const item : Items(key)) readers.emplace_back(*item, error_);
    return readers;
  }
  std::vector<std::string> Texts(const char* key) const {
    std::vector<std::string> texts;
    for (const Json* const item : Items(key)) {
      item->is_string() ? texts.push_back(item->get<std::string>()) : Fail(key);
    }
    return texts;
  }
  void Fail(const char* key) const {
    error_->Update(absl::InvalidArgumentError(StrCat("invalid auto-join message: field ", key)));
  }

 private:
  const Json* Find(const char* key, Json::value_t type) const {
    const auto found = object_.find(key);
    if (found != object_.end() && found->type() == type) return &*found;
    Fail(key);
    return nullptr;
  }
  std::vector<const Json*> Items(const char* key) const {
    std::vector<const Json*> items;
    const Json* const array = Find(key, Json::value_t::array);
    if (array == nullptr) return items;
    if (array->size() > kMaxListItems) {
      Fail(key);
      return items;
    }
    for (const Json& item : *array) items.push_back(&item);
    return items;
  }

  const Json& object_;
  Status* error_;
};

Json JsonOfMember(const server::MemberInfo& member) {
  return {{"id", member.id.value()},
          {"name", member.name},
          {"peer_urls", member.peer_urls},
          {"client_urls", member.client_urls},
          {"is_learner", member.is_learner}};
}

server::MemberInfo ReadMember(const FieldReader& in) {
  return {.id = MemberId(in.Number("id")),
          .name = in.Text("name"),
          .peer_urls = in.Texts("peer_urls"),
          .client_urls = in.Texts("client_urls"),
          .is_learner = in.Bool("is_learner")};
}

Json JsonOfState(const State& state) {
  Json members = Json::array();
  for (const server::MemberInfo& member : state.members) members.push_back(JsonOfMember(member));
  Json replaced = Json::array();
  for (const MemberId id : state.replaced) replaced.push_back(id.value());
  return {{"phase", kPhaseNames.at(static_cast<size_t>(state.phase))},
          {"id", state.id.value()},
          {"name", state.name},
          {"peer_urls", state.peer_urls},
          {"cluster", state.cluster.value()},
          {"has_data", state.has_data},
          {"leader", state.leader.value()},
          {"members", std::move(members)},
          {"confirmed_list", state.confirmed_list},
          {"recovering", state.recovering},
          {"replaying", state.replaying},
          {"cluster_exists", state.cluster_exists},
          {"size", state.size},
          {"replaced", std::move(replaced)},
          {"stopping", state.stopping}};
}

// The sender's ID and URLs may enter the Raft log, where invalid ones would crash an etcd member.
State ReadState(const FieldReader& in) {
  State state{.phase = in.Choice<Phase>("phase", kPhaseNames),
              .id = MemberId(in.Number("id")),
              .name = in.Text("name"),
              .cluster = ClusterId(in.Number("cluster")),
              .has_data = in.Bool("has_data"),
              .leader = MemberId(in.Number("leader")),
              .confirmed_list = in.Text("confirmed_list"),
              .recovering = in.Bool("recovering"),
              .replaying = in.Bool("replaying"),
              .cluster_exists = in.Bool("cluster_exists"),
              .size = in.Number("size"),
              .replaced = in.Ids("replaced"),
              .stopping = in.OptionalBool("stopping")};
  // Raft reserves 0 and the two highest IDs.
  if (state.id == MemberId(0) || state.id.value() >= std::numeric_limits<uint64_t>::max() - 1) {
    in.Fail("id");
  }
  const StatusOr<std::vector<Url>> urls = ParseUrlList(in.Texts("peer_urls"));
  if (urls.ok()) {
    state.peer_urls = UrlTexts(*urls);
  } else {
    in.Fail("peer_urls");
  }
  for (const FieldReader& member : in.Objects("members")) {
    state.members.push_back(ReadMember(member));
  }
  return state;
}

std::string DumpMessage(const Json& json) {
  return json.dump(-1, ' ', /*ensure_ascii=*/false, Json::error_handler_t::replace);
}

// Returns a discarded value, which has no fields, for invalid or oversized input.
Json ParseMessageJson(std::string_view text) {
  if (text.size() > kMaxJoinMessageBytes) text = "";
  return Json::parse(text, nullptr, /*allow_exceptions=*/false);
}

}  // namespace

std::string_view NameOf(Reason reason) { return kReasonNames.at(static_cast<size_t>(reason)); }

std::string ObstacleText(Reason reason, const std::string& detail) {
  if (reason == Reason::kStarting || reason == Reason::kClusterFull) return "";
  return StrCat(NameOf(reason), ": ", detail);
}

std::string Encode(const Request& request) {
  Json json({{"sender", JsonOfState(request.sender)},
             {"token_digest", request.token_digest},
             {"join", request.join},
             {"cluster", request.cluster.value()},
             {"former", request.former.value()},
             {"max_learners", static_cast<uint64_t>(request.max_learners)},
             {"server_version", request.server_version},
             {"obstacle", request.obstacle},
             {"waits_to_stop", request.waits_to_stop}});
  if (const std::optional<DrainRequest>& drain = request.drain) {
    json["drain"] = {{"member", drain->member},
                     {"user", drain->user},
                     {"certificate_name", drain->certificate_name},
                     {"address", drain->address}};
  }
  return DumpMessage(json);
}

std::string Encode(const Response& response) {
  const Verdict& verdict = response.verdict;
  Json json({{"sender", JsonOfState(response.sender)},
             {"same_token", response.same_token},
             {"known_urls", response.known_urls},
             {"verdict", kVerdictNames.at(static_cast<size_t>(verdict.kind))},
             {"member", JsonOfMember(verdict.member)},
             {"reason", NameOf(verdict.reason)},
             {"detail", verdict.detail}});
  if (const std::optional<DrainState>& drain = response.drain) {
    json["drain"] = {{"id", drain->id.value()},
                     {"removed", drain->removed},
                     {"refused", drain->refused},
                     {"detail", drain->detail}};
  }
  return DumpMessage(json);
}

StatusOr<Request> ParseRequest(std::string_view json) {
  const Json parsed = ParseMessageJson(json);
  Status error;
  const FieldReader in(parsed, &error);
  Request request{.sender = ReadState(in.Object("sender")),
                  .token_digest = in.Text("token_digest"),
                  .join = in.Bool("join"),
                  .cluster = ClusterId(in.Number("cluster")),
                  .former = MemberId(in.Number("former")),
                  .max_learners = static_cast<int64_t>(in.Number("max_learners")),
                  .server_version = in.Text("server_version"),
                  .obstacle = in.Text("obstacle"),
                  .waits_to_stop = in.OptionalBool("waits_to_stop")};
  if (parsed.contains("drain")) {
    const FieldReader drain = in.Object("drain");
    request.drain = {.member = drain.Text("member"),
                     .user = drain.Text("user"),
                     .certificate_name = drain.Text("certificate_name"),
                     .address = drain.Text("address")};
  }
  RETURN_IF_ERROR(error);
  return request;
}

StatusOr<Response> ParseResponse(std::string_view json) {
  const Json parsed = ParseMessageJson(json);
  Status error;
  const FieldReader in(parsed, &error);
  Response response{.sender = ReadState(in.Object("sender")),
                    .same_token = in.Bool("same_token"),
                    .known_urls = in.Texts("known_urls"),
                    .verdict = {.kind = in.Choice<Verdict::Kind>("verdict", kVerdictNames),
                                .member = ReadMember(in.Object("member")),
                                .reason = in.Choice<Reason>("reason", kReasonNames),
                                .detail = in.Text("detail")}};
  // 0.5.0 sends this reason as kRefused, with a further field.
  if (in.OptionalBool("cluster_full")) response.verdict.reason = Reason::kClusterFull;
  if (parsed.contains("drain")) {
    const FieldReader drain = in.Object("drain");
    response.drain = {.id = MemberId(drain.Number("id")),
                      .removed = drain.Bool("removed"),
                      .refused = drain.Bool("refused"),
                      .detail = drain.Text("detail")};
  }
  RETURN_IF_ERROR(error);
  return response;
}

}  // namespace kvorum::join
