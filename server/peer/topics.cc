#include "server/peer/topics.h"

#include <algorithm>
#include <utility>

#include <nlohmann/json.hpp>

#include "server/peer/responses.h"

namespace kvorum::server::peer {
namespace {

constexpr std::chrono::microseconds kWireUnit(1);
// Longer durations are shortened, so that no computation with them overflows.
constexpr uint64_t kMaxWireDuration = std::chrono::hours(1000) / kWireUnit;
constexpr std::pair<const char*, std::optional<Duration> Report::*> kDelayKeys[] = {
    {"cpu_delay_us", &Report::cpu_delay},
    {"disk_delay_us", &Report::disk_delay},
    {"link_delay_us", &Report::link_delay}};

// Invalid JSON has no fields, and a field of another type counts as absent.
class TopicFields {
 public:
  explicit TopicFields(const std::string& json)
      : json_(nlohmann::json::parse(json, nullptr, /*allow_exceptions=*/false)) {}

  template <typename T>
  std::optional<T> Get(const char* key) const {
    const auto found = json_.find(key);
    const T* const value = found == json_.end() ? nullptr : found->get_ptr<const T*>();
    return value == nullptr ? std::nullopt : std::optional(*value);
  }
  int64_t Integer(const char* key) const {
    const auto found = json_.find(key);
    return found != json_.end() && found->is_number_integer() ? found->get<int64_t>() : 0;
  }
  std::optional<Duration> Time(const char* key) const {
    const std::optional<uint64_t> units = Get<uint64_t>(key);
    if (!units) return std::nullopt;
    return static_cast<int64_t>(std::min(*units, kMaxWireDuration)) * kWireUnit;
  }
  std::map<std::string, std::string> Texts(const char* key) const {
    std::map<std::string, std::string> texts;
    const auto found = json_.find(key);
    if (found == json_.end() || !found->is_object()) return texts;
    for (const auto& item : found->items()) {
      if (item.value().is_string()) texts[item.key()] = item.value().get<std::string>();
    }
    return texts;
  }

 private:
  const nlohmann::json json_;
};

}  // namespace

TopicRoute RouteOf(Topic topic) {
  if (topic == Topic::kVersion) return {"GET", "/version"};
  if (topic == Topic::kSpace) return {"GET", "/members/space", /*has_cluster_id=*/true};
  if (topic == Topic::kCompaction) return {"GET", "/members/compaction", /*has_cluster_id=*/true};
  return {"POST", "/kvorum/priority"};
}

std::string EncodeTopic(Topic topic, Handler& handler) {
  if (topic == Topic::kVersion) return VersionsJson(handler.GetVersions());
  if (topic == Topic::kSpace) return SpaceJson(handler.GetSpace());
  if (topic == Topic::kCompaction) {
    return nlohmann::json{{"schedule", handler.GetCompactionSchedule()}}.dump();
  }
  return EncodeReport(handler.GetReport());
}

std::string EncodeReport(const Report& report) {
  nlohmann::json json{{"id", report.id.value()},
                      {"priority", report.priority},
                      {"fault", report.fault},
                      {"applied", report.applied.value()},
                      {"connected_voters", report.connected_voters},
                      {"chosen_leader", report.chosen_leader.value()},
                      {"chosen_term", report.chosen_term.value()},
                      {"nearly_full", report.nearly_full},
                      {"yielded", report.yielded.value()},
                      {"yields", report.yields},
                      {"yield_age_us", report.yield_age / kWireUnit}};
  for (const auto& [key, field] : kDelayKeys) {
    if (const std::optional<Duration>& delay = report.*field) json[key] = *delay / kWireUnit;
  }
  if (!report.notes.empty()) json["notes"] = report.notes;
  return json.dump();
}

StatusOr<std::string> ParseVersionTopic(const StatusOr<std::string>& json) {
  RETURN_IF_ERROR(json.status());
  if (auto version = TopicFields(*json).Get<std::string>("etcdserver")) return *std::move(version);
  return absl::InvalidArgumentError("the response is not a valid version");
}

Response<SpaceReport> ParseSpace(const StatusOr<std::string>& json) {
  if (absl::IsUnimplemented(json.status())) return {.error = Error::kUnimplemented};
  const TopicFields fields(json.value_or(""));
  const int64_t applied = fields.Integer("raftAppliedIndex");
  const SpaceReport report{
      .size_bytes = fields.Integer("dbSize"),
      .in_use_bytes = fields.Integer("dbSizeInUse"),
      .quota_bytes = fields.Integer("dbSizeQuota"),
      .applied = Index(static_cast<uint64_t>(applied)),
      .reclaims_space = fields.Get<bool>(SpaceReport::kReclaimsSpaceKey).value_or(false)};
  const bool valid =
      report.size_bytes > 0 && report.in_use_bytes > 0 && report.quota_bytes != 0 && applied >= 0;
  return {.error = valid ? Error::kOk : Error::kNoLeader, .value = report};
}

std::string ParseCompactionTopic(const StatusOr<std::string>& json) {
  return TopicFields(json.value_or("")).Get<std::string>("schedule").value_or("");
}

StatusOr<Report> ParseReport(const StatusOr<std::string>& json) {
  RETURN_IF_ERROR(json.status());
  const TopicFields fields(*json);
  const std::optional<std::string> fault = fields.Get<std::string>("fault");
  bool valid = fault.has_value();
  const auto required = [&](const char* key) {
    const std::optional<uint64_t> number = fields.Get<uint64_t>(key);
    valid = valid && number.has_value();
    return number.value_or(0);
  };
  const uint64_t priority = required("priority");
  Report report{.id = MemberId(required("id")),
                .priority = static_cast<uint32_t>(priority),
                .fault = fault.value_or(""),
                .applied = Index(required("applied")),
                .connected_voters = required("connected_voters"),
                .chosen_leader = MemberId(required("chosen_leader")),
                .chosen_term = Term(required("chosen_term")),
                .nearly_full = fields.Get<bool>("nearly_full").value_or(false),
                .yielded = MemberId(fields.Get<uint64_t>("yielded").value_or(0)),
                .yields = fields.Get<uint64_t>("yields").value_or(0),
                .yield_age = fields.Time("yield_age_us").value_or(Duration::zero())};
  for (const auto& [key, field] : kDelayKeys) report.*field = fields.Time(key);
  report.notes = fields.Texts("notes");
  if (valid && report.priority == priority) return report;
  return absl::InvalidArgumentError("the response is not a valid report");
}

}  // namespace kvorum::server::peer
