#include "cmd/kvorumutl/commands/backup_list.h"

#include <optional>
#include <string>
#include <vector>

#include <nlohmann/json.hpp>

#include "base/strings.h"
#include "cmd/cli/table.h"
#include "cmd/kvorumutl/commands/backup_session.h"
#include "features/backup/catalog/catalog.h"
#include "features/backup/restore/missing_entries.h"
#include "features/backup/restore/reporting.h"

namespace kvorum::utl {
namespace {

using backup::Chain;
using backup::MissingEntries;
using backup::TimestampText;

struct ListedChain {
  Chain chain;
  std::optional<MissingEntries> missing;  // The entries that are missing after the chain.
};

struct ListedTimeline {
  std::string name;
  std::vector<ListedChain> chains;
  std::vector<backup::BaseName> points;
};

StatusOr<std::vector<ListedTimeline>> ListBackup(const cli::Invocation& invocation,
                                                 const cli::CommandContext& context) {
  ASSIGN_OR_RETURN(const auto store, OpenBackupStore(invocation, context));
  ASSIGN_OR_RETURN(const auto names, SelectTimelines(*store, invocation.flags.Text("timeline")));
  std::vector<ListedTimeline> timelines;
  for (const std::string& name : names) {
    timelines.push_back({.name = name});
    ASSIGN_OR_RETURN(timelines.back().points, backup::ListRestorePoints(*store, name));
    ASSIGN_OR_RETURN(const std::vector<Chain> chains, backup::ListChains(*store, name));
    for (const Chain& chain : chains) {
      ASSIGN_OR_RETURN(const auto missing, backup::FindMissingEntries(*store, name, chain.last));
      timelines.back().chains.push_back({.chain = chain, .missing = missing});
    }
  }
  return timelines;
}

const char* CauseText(const MissingEntries& missing) {
  if (missing.lost) return "are missing from the target";
  return missing.recorded ? "were never uploaded" : "are only in the next base snapshot";
}

std::string ListAsText(const std::vector<ListedTimeline>& timelines) {
  if (timelines.empty()) return "There is no backup at this URL.\n";
  std::string text;
  for (const ListedTimeline& timeline : timelines) {
    StrAppend(&text, "timeline ", timeline.name, "\n");
    for (const backup::BaseName& point : timeline.points) {
      StrAppend(&text, "  restore point: revision ", point.revision.value(), ", ",
                TimestampText(point.time), ", kept at least until ", TimestampText(*point.expiry),
                "\n");
    }
    if (timeline.chains.empty() && timeline.points.empty()) {
      text += "  not restorable: there is no base snapshot\n";
    }
    for (const auto& [chain, missing] : timeline.chains) {
      const backup::BaseName& first = chain.bases.front();
      StrAppend(&text, "  restorable: revisions ", first.revision.value(), " to ",
                chain.revision.value(), ", ", TimestampText(first.time), " to ",
                TimestampText(chain.time), ", base snapshots: ", chain.bases.size(), "\n");
      if (!missing) continue;
      StrAppend(&text, missing->lost ? "  lost" : "  gap", ": entries ", missing->first.value(),
                " to ", missing->last.value(), " ", CauseText(*missing), "\n");
    }
  }
  return text;
}

std::string ListAsTable(const std::vector<ListedTimeline>& timelines) {
  const auto range = [](auto first, auto last) { return StrCat(first.value(), "-", last.value()); };
  std::vector<cli::TableRow> rows;
  for (const ListedTimeline& timeline : timelines) {
    for (const backup::BaseName& point : timeline.points) {
      rows.push_back({timeline.name, "restore point", StrCat(point.revision.value()),
                      TimestampText(point.time), "", StrCat(point.index.value()), ""});
    }
    if (timeline.chains.empty()) rows.push_back({timeline.name, "no base", "", "", "", "", "0"});
    for (const auto& [chain, missing] : timeline.chains) {
      const backup::BaseName& first = chain.bases.front();
      rows.push_back({timeline.name, "restorable", range(first.revision, chain.revision),
                      TimestampText(first.time), TimestampText(chain.time),
                      range(first.index, chain.last), StrCat(chain.bases.size())});
      if (!missing) continue;
      rows.push_back({timeline.name, missing->lost ? "lost" : "gap", "", "", "",
                      range(missing->first, missing->last), ""});
    }
  }
  return cli::TableText({"timeline", "state", "revisions", "from", "to", "entries", "bases"}, rows);
}

std::string ListAsJson(const std::vector<ListedTimeline>& timelines) {
  using Json = nlohmann::ordered_json;
  Json all = Json::array();
  for (const ListedTimeline& timeline : timelines) {
    Json ranges = Json::array();
    Json gaps = Json::array();
    for (const auto& [chain, missing] : timeline.chains) {
      const backup::BaseName& first = chain.bases.front();
      ranges.push_back({{"firstRevision", first.revision.value()},
                        {"lastRevision", chain.revision.value()},
                        {"firstTime", TimestampText(first.time)},
                        {"lastTime", TimestampText(chain.time)},
                        {"firstIndex", first.index.value()},
                        {"lastIndex", chain.last.value()},
                        {"baseSnapshots", chain.bases.size()}});
      if (!missing) continue;
      gaps.push_back({{"firstIndex", missing->first.value()},
                      {"lastIndex", missing->last.value()},
                      {"recorded", missing->recorded}});
    }
    all.push_back({{"timeline", timeline.name}, {"ranges", ranges}, {"gaps", gaps}});
    for (const backup::BaseName& point : timeline.points) {
      all.back()["restorePoints"].push_back({{"revision", point.revision.value()},
                                             {"time", TimestampText(point.time)},
                                             {"index", point.index.value()},
                                             {"expiry", TimestampText(*point.expiry)}});
    }
  }
  return Json{{"timelines", all}}.dump() + "\n";
}

cli::Ending RunBackupList(const cli::Invocation& invocation, const cli::CommandContext& context) {
  const std::string& format = invocation.flags.Text("write-out");
  if (format != "simple" && format != "table" && format != "json") {
    return {.code = cli::kExitBadFeature, .error = "unsupported output format"};
  }
  const StatusOr<std::vector<ListedTimeline>> timelines = ListBackup(invocation, context);
  if (!timelines.ok()) return cli::ErrorEnding(timelines.status());
  if (format == "json") {
    *context.out << ListAsJson(*timelines);
  } else {
    *context.out << (format == "table" ? ListAsTable(*timelines) : ListAsText(*timelines));
  }
  return {};
}

}  // namespace

cli::Command BackupListCommand() {
  return {.name = "list",
          .use = "list <url>",
          .summary = "Lists the restorable ranges of a continuous backup by revision and time",
          .examples = {"s3://backups/prod", "file:///mnt/backup -w json"},
          .exact_args = 1,
          .run = RunBackupList};
}

}  // namespace kvorum::utl
