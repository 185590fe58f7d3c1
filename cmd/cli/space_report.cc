#include "cmd/cli/space_report.h"

#include <absl/strings/escaping.h>
#include <absl/strings/str_format.h>

#include <algorithm>
#include <cstdint>

#include <nlohmann/json.hpp>

#include "base/go/human_bytes.h"
#include "base/strings.h"
#include "cmd/cli/printable.h"
#include "cmd/cli/table.h"

namespace kvorum::cli {
namespace {

using Json = nlohmann::ordered_json;
using KeyRanking = google::protobuf::RepeatedPtrField<kvorumpb::KeyUsage>;
using kvorumpb::PrefixUsage;

std::string Percent(uint64_t part, uint64_t whole) {
  if (whole == 0) return "-";
  return absl::StrFormat("%.1f%%", 100 * static_cast<double>(part) / static_cast<double>(whole));
}

// The figures of one row. They are unsigned so that no response can cause an overflow.
struct Figures {
  explicit Figures(const PrefixUsage& usage)
      : keys(usage.keys()), live(usage.live_bytes()), history(usage.history_bytes()) {}

  uint64_t bytes() const { return live + history; }
  void Subtract(const Figures& part) {
    keys -= part.keys;
    live -= part.live;
    history -= part.history;
  }
  TableRow Row(const std::string& name, uint64_t whole) const {
    return {name,
            StrCat(keys),
            HumanBytes(live),
            HumanBytes(history),
            HumanBytes(bytes()),
            Percent(bytes(), whole)};
  }

  uint64_t keys;
  uint64_t live;
  uint64_t history;
};

void AddPrefixRows(const PrefixUsage& usage, const std::string& indent, uint64_t whole,
                   std::vector<TableRow>* rows) {
  Figures rest(usage);
  const std::string name = usage.prefix().empty() ? "(all keys)" : PrintableName(usage.prefix());
  rows->push_back(rest.Row(indent + name, whole));
  for (const PrefixUsage& child : usage.children()) {
    AddPrefixRows(child, indent + "  ", whole, rows);
    rest.Subtract(Figures(child));
  }
  if (usage.children().empty() || rest.bytes() == 0) return;
  const int64_t omitted = usage.omitted_children();
  const std::string more =
      omitted == 0 ? ""
                   : StrCat(", with ", omitted, omitted == 1 ? " more prefix" : " more prefixes");
  rows->push_back(rest.Row(StrCat(indent, "  (other keys", more, ")"), whole));
}

std::string RankingText(const std::string& title, const KeyRanking& keys) {
  if (keys.empty()) return "";
  std::vector<TableRow> rows;
  for (const kvorumpb::KeyUsage& key : keys) {
    // The response has only the beginning of a very long key, which others may share.
    const std::string rank =
        key.truncated() ? StrCat(" (truncated, rank ", rows.size() + 1, ")") : "";
    rows.push_back({PrintableName(key.key()) + rank, StrCat(key.revisions()),
                    key.live_bytes() == 0 ? "deleted" : HumanBytes(key.live_bytes()),
                    HumanBytes(key.history_bytes())});
  }
  return TableText({title, "revisions", "live", "history"}, rows, 1);
}

std::string QuotasText(const kvorumpb::UsageResponse& usage) {
  if (usage.quotas().empty()) return "";
  std::vector<TableRow> rows;
  for (const kvorumpb::QuotaUsage& quota : usage.quotas()) {
    rows.push_back({PrintableName(quota.prefix()), HumanBytes(quota.used_bytes()),
                    HumanBytes(quota.limit_bytes()),
                    Percent(quota.used_bytes(), quota.limit_bytes())});
  }
  return TableText({"prefix quota", "live", "limit", "used"}, rows, 1);
}

// Returns the part of the database that is outside the requested prefix.
uint64_t OtherBytes(const kvorumpb::UsageResponse& usage) {
  const uint64_t size = usage.db_size_in_use();
  return size - std::min(size, Figures(usage.total()).bytes());
}

std::string SummaryText(const kvorumpb::UsageResponse& usage) {
  const std::string compacted = usage.compact_revision() == 0
                                    ? "never compacted"
                                    : StrCat("compacted at ", usage.compact_revision());
  return StrCat("Revision ", usage.header().revision(), ", ", compacted, ". The database uses ",
                HumanBytes(usage.db_size_in_use()), ", including ", HumanBytes(OtherBytes(usage)),
                usage.total().prefix().empty() ? " for leases, users and other metadata.\n"
                                               : " outside this prefix.\n");
}

// Returns an object with `bytes` in base64, as etcdctl prints keys, and as readable text.
Json Named(const std::string& field, const std::string& bytes) {
  return Json::object({{field, absl::Base64Escape(bytes)}, {field + "Text", Printable(bytes)}});
}

Json PrefixJson(const PrefixUsage& usage) {
  Json json = Named("prefix", usage.prefix());
  json["keys"] = usage.keys();
  json["liveBytes"] = usage.live_bytes();
  json["historyBytes"] = usage.history_bytes();
  json["revisions"] = usage.revisions();
  json["omittedChildren"] = usage.omitted_children();
  json["children"] = Json::array();
  for (const PrefixUsage& child : usage.children()) json["children"].push_back(PrefixJson(child));
  return json;
}

Json RankingJson(const KeyRanking& keys) {
  Json list = Json::array();
  for (const kvorumpb::KeyUsage& key : keys) {
    Json& json = list.emplace_back(Named("key", key.key()));
    json["truncated"] = key.truncated();
    json["liveBytes"] = key.live_bytes();
    json["historyBytes"] = key.history_bytes();
    json["revisions"] = key.revisions();
  }
  return list;
}

Json QuotasJson(const kvorumpb::UsageResponse& usage) {
  Json list = Json::array();
  for (const kvorumpb::QuotaUsage& quota : usage.quotas()) {
    Json& json = list.emplace_back(Named("prefix", quota.prefix()));
    json["limitBytes"] = quota.limit_bytes();
    json["usedBytes"] = quota.used_bytes();
  }
  return list;
}

}  // namespace

std::vector<FlagSpec> SpaceReportFlags() {
  return {{.name = "depth",
           .kind = FlagKind::kInt,
           .initial = "1",
           .help = "number of levels of child prefixes to list, at most 16"},
          {.name = "limit",
           .kind = FlagKind::kInt,
           .initial = "50",
           .help = "number of child prefixes to list, at most 2000"},
          ImpliedPrefixFlag(),
          {.name = "separator", .initial = "/", .help = "character that ends a level of a key"},
          {.name = "top-keys",
           .kind = FlagKind::kInt,
           .initial = "5",
           .help = "number of largest and of most revised keys to list, at most 100"}};
}

StatusOr<kvorumpb::UsageRequest> SpaceReportRequest(const FlagValues& flags,
                                                    const std::string& prefix) {
  // In the request, these values would select the defaults.
  for (const char* const flag : {"depth", "limit"}) {
    if (flags.Int(flag) < 1)
      return absl::InvalidArgumentError(StrCat("--", flag, " must be at least 1"));
  }
  if (flags.Text("separator").empty()) {
    return absl::InvalidArgumentError("--separator must not be empty");
  }
  kvorumpb::UsageRequest request;
  request.set_prefix(prefix);
  request.set_depth(flags.Int("depth"));
  request.set_limit(flags.Int("limit"));
  request.set_separator(flags.Text("separator"));
  request.set_top_keys(flags.Int("top-keys"));
  return request;
}

std::string SpaceReportText(const kvorumpb::UsageResponse& usage) {
  std::vector<TableRow> rows;
  AddPrefixRows(usage.total(), "", Figures(usage.total()).bytes(), &rows);
  return StrCat(TableText({"prefix", "keys", "live", "history", "total", "share"}, rows, 1),
                RankingText("largest keys", usage.largest_keys()),
                RankingText("most revised keys", usage.most_revised_keys()), QuotasText(usage),
                SummaryText(usage));
}

std::string SpaceReportJson(const kvorumpb::UsageResponse& usage) {
  const Json json = {{"revision", usage.header().revision()},
                     {"compactRevision", usage.compact_revision()},
                     {"dbSizeInUse", usage.db_size_in_use()},
                     {"otherBytes", OtherBytes(usage)},
                     {"total", PrefixJson(usage.total())},
                     {"largestKeys", RankingJson(usage.largest_keys())},
                     {"mostRevisedKeys", RankingJson(usage.most_revised_keys())},
                     {"quotas", QuotasJson(usage)}};
  return json.dump(-1, ' ', /*ensure_ascii=*/true) + "\n";
}

}  // namespace kvorum::cli
