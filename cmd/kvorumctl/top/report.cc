#include "cmd/kvorumctl/top/report.h"

#include <absl/strings/escaping.h>
#include <absl/strings/str_format.h>

#include <algorithm>
#include <cmath>
#include <utility>

#include <nlohmann/json.hpp>

#include "base/go/human_bytes.h"
#include "base/strings.h"
#include "base/url_credentials.h"
#include "cmd/cli/printable.h"
#include "cmd/cli/table.h"
#include "features/health/time_text.h"

namespace kvorum::ctl::top {
namespace {

using Json = nlohmann::ordered_json;

std::string TimeText(WallTime time) {
  return health::UtcTimeText(time.time_since_epoch() / std::chrono::seconds(1));
}

std::string RateText(double rate) {
  return absl::StrFormat("%.*f", rate > 0 && rate < 10 ? 1 : 0, rate);
}

std::string BytesText(double bytes) {
  return HumanBytes(static_cast<uint64_t>(std::clamp(std::round(bytes), 0.0, 1e18)));
}

std::string RatesTable(cli::TableRow titles, const std::vector<Row>& rows) {
  if (rows.empty()) return "";
  const size_t name_columns = titles.size();
  titles.insert(titles.end(), {"writes", "written", "reads", "read", "events", "sent"});
  std::vector<cli::TableRow> table;
  for (const auto& [names, rates] : rows) {
    cli::TableRow& cells = table.emplace_back();
    for (const std::string& name : names) cells.push_back(cli::PrintableCell(name));
    cells.insert(cells.end(), {RateText(rates.writes), BytesText(rates.write_bytes),
                               RateText(rates.reads), BytesText(rates.read_bytes),
                               RateText(rates.events), BytesText(rates.event_bytes)});
  }
  return cli::TableText(titles, table, name_columns);
}

std::string WatchersTable(const std::vector<Watcher>& watchers) {
  if (watchers.empty()) return "";
  std::vector<cli::TableRow> table;
  for (const auto& [member, state] : watchers) {
    const kvorumpb::ActivityClient& client = state.client();
    const std::string& name = client.user().empty() ? client.certificate_name() : client.user();
    table.push_back(
        {cli::PrintableCell(client.address()), cli::PrintableCell(name), cli::PrintableCell(member),
         cli::PrintableCell(state.key()), StrCat(state.revisions_behind()),
         BytesText(static_cast<double>(state.queued_bytes())),
         absl::StrFormat("%.1fs", static_cast<double>(state.blocked_milliseconds()) / 1000)});
  }
  return cli::TableText(
      {"slow watcher", "name", "member", "next key", "behind", "queued", "blocked"}, table,
      /*left_aligned_columns=*/4);
}

Json WithRates(Json object, const Rates& rates) {
  const auto set = [&object](const char* name, double rate) {
    object[name] = std::round(rate * 1000) / 1000;
  };
  set("writes", rates.writes);
  set("writeBytes", rates.write_bytes);
  set("reads", rates.reads);
  set("readBytes", rates.read_bytes);
  set("events", rates.events);
  set("eventBytes", rates.event_bytes);
  return object;
}

Json MemberJson(const MemberRates& member) {
  Json json = {{"id", HexId(member.id)}, {"name", member.name}, {"error", nullptr}};
  if (member.status.ok()) return WithRates(std::move(json), member.rates);
  json["error"] = MaskUrlCredentials(ToStd(member.status.message()));
  return json;
}

Json WatcherJson(const Watcher& watcher) {
  const kvorumpb::SlowWatcher& state = watcher.state;
  return {{"member", watcher.member},
          {"user", state.client().user()},
          {"certificateName", state.client().certificate_name()},
          {"address", state.client().address()},
          {"watchID", state.watch_id()},
          {"key", absl::Base64Escape(state.key())},
          {"keyText", cli::Printable(state.key())},
          {"revisionsBehind", state.revisions_behind()},
          {"queuedBytes", state.queued_bytes()},
          {"blockedSeconds", static_cast<double>(state.blocked_milliseconds()) / 1000}};
}

}  // namespace

std::string RatesText(const ClusterRates& cluster, WallTime time) {
  std::string notes;
  size_t included = 0;
  for (const MemberRates& member : cluster.members) {
    if (member.status.ok()) {
      ++included;
    } else {
      StrAppend(&notes, "WARNING: Member ", cli::Printable(member.name), " is not included: ",
                cli::Printable(MaskUrlCredentials(ToStd(member.status.message()))), "\n");
    }
  }
  if (cluster.approximate) {
    notes += "NOTICE: There are too many prefixes or clients to track, so rows may be too low.\n";
  }
  const Rates& total = cluster.total;
  std::string text = StrCat(TimeText(time), ", ", included, " of ", cluster.members.size(),
                            cluster.members.size() == 1 ? " member\n" : " members\n");
  if (included == 0) return text + notes;
  StrAppend(&text, "Per second: ", RateText(total.writes), " writes (",
            BytesText(total.write_bytes), "), ", RateText(total.reads), " reads (",
            BytesText(total.read_bytes), "), ", RateText(total.events), " watch events (",
            BytesText(total.event_bytes), ")\n");
  return StrCat(text, RatesTable({"prefix"}, cluster.prefixes),
                RatesTable({"user", "certificate", "address"}, cluster.clients),
                WatchersTable(cluster.slow_watchers), notes);
}

std::string FittedRatesText(ClusterRates cluster, WallTime time, int lines) {
  for (auto excess = std::ranges::count(RatesText(cluster, time), '\n') - lines; excess > 0;
       --excess) {
    const size_t longest =
        std::max({cluster.prefixes.size(), cluster.clients.size(), cluster.slow_watchers.size()});
    if (longest <= 1) break;
    if (cluster.slow_watchers.size() == longest) {
      cluster.slow_watchers.pop_back();
    } else {
      (cluster.clients.size() == longest ? cluster.clients : cluster.prefixes).pop_back();
    }
  }
  return RatesText(cluster, time);
}

std::string RatesJson(const ClusterRates& cluster, WallTime time) {
  Json json = {{"time", TimeText(time)},
               {"approximate", cluster.approximate},
               {"total", WithRates(Json::object(), cluster.total)},
               {"members", Json::array()},
               {"prefixes", Json::array()},
               {"clients", Json::array()},
               {"slowWatchers", Json::array()}};
  for (const MemberRates& member : cluster.members) json["members"].push_back(MemberJson(member));
  for (const auto& [names, rates] : cluster.prefixes) {
    json["prefixes"].push_back(WithRates(
        {{"prefix", absl::Base64Escape(names[0])}, {"prefixText", cli::Printable(names[0])}},
        rates));
  }
  for (const auto& [names, rates] : cluster.clients) {
    json["clients"].push_back(WithRates(
        {{"user", names[0]}, {"certificateName", names[1]}, {"address", names[2]}}, rates));
  }
  for (const Watcher& watcher : cluster.slow_watchers) {
    json["slowWatchers"].push_back(WatcherJson(watcher));
  }
  return json.dump(-1, ' ', /*ensure_ascii=*/true, Json::error_handler_t::replace) + "\n";
}

}  // namespace kvorum::ctl::top
