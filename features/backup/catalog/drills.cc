#include "features/backup/catalog/drills.h"

#include <algorithm>
#include <set>

#include "features/backup/catalog/catalog.h"
#include "features/backup/format/envelope.h"

namespace kvorum::backup {

StatusOr<DrillHistory> ListDrills(ObjectStore& store, const std::string& timeline) {
  ASSIGN_OR_RETURN(const auto children, store.List(DrillDirectory(timeline), ""));
  DrillHistory history;
  for (const ListedObject& child : children) {
    const std::optional<DrillName> name = DrillName::Parse(child.name);
    if (!name || child.is_directory) continue;
    history.records.push_back(*name);
    if (name->state == DrillName::State::kStarted) {
      if (!history.unfinished) history.unfinished = name;
      continue;
    }
    history.unfinished.reset();
    history.last_result = name;
    if (name->state == DrillName::State::kVerified) history.last_verified = name;
  }
  return history;
}

Status AppendDrillRecord(ObjectStore& store, const KeyRing& keys, const std::string& timeline,
                         DrillName name, std::string_view error) {
  ASSIGN_OR_RETURN(const DrillHistory history, ListDrills(store, timeline));
  const uint64_t last = history.records.empty() ? 0 : history.records.back().sequence;
  name.sequence = std::min(last + 1, DrillName::kMaxSequence);
  return WriteObject(store, keys, name.Path(timeline), error.substr(0, kMaxDrillErrorBytes))
      .status();
}

Status PruneDrillRecords(ObjectStore& store, const std::string& timeline) {
  ASSIGN_OR_RETURN(const DrillHistory history, ListDrills(store, timeline));
  for (size_t i = 0; i + kKeptDrillRecords < history.records.size(); ++i) {
    const DrillName& name = history.records[i];
    if (name != history.last_result && name != history.last_verified &&
        name != history.unfinished) {
      RETURN_IF_ERROR(store.Delete(name.Path(timeline)));
    }
  }
  return absl::OkStatus();
}

StatusOr<std::string> ReadDrillError(ObjectStore& store, const KeyRing& keys,
                                     const std::string& timeline, const DrillName& name) {
  KeyRing lenient = keys;
  lenient.accept_unencrypted = true;
  return ReadObject(store, lenient, name.Path(timeline), kMaxDrillErrorBytes);
}

StatusOr<std::vector<std::string>> TimelinesToDrill(ObjectStore& store, Timestamp now) {
  ASSIGN_OR_RETURN(const std::vector<std::string> timelines, ListTimelines(store));
  std::vector<std::string> chosen;
  std::set<std::string> forked;
  Timestamp since;
  for (auto timeline = timelines.rbegin(); timeline != timelines.rend(); ++timeline) {
    ASSIGN_OR_RETURN(const auto tip, ListNewestSegments(store, *timeline, Index(0), /*limit=*/1));
    ASSIGN_OR_RETURN(const std::vector<NoticeName> notices, ListNotices(store, *timeline));
    bool in_use = !tip.empty() && tip.back().time >= since && !forked.contains(*timeline);
    if (chosen.empty()) {
      ASSIGN_OR_RETURN(const auto bases, ListBases(store, *timeline));
      if (tip.empty() && bases.empty()) continue;
      in_use = true;
      since = TimelineStart(*timeline).value_or(now);
      // A timeline from a clock that was ahead must not hide the others.
      if (since > now) since = now - kMaxDrillInterval;
    }
    for (const NoticeName& notice : notices) {
      if (notice.kind == NoticeName::Kind::kForked) forked.insert(notice.other);
      if (notice.kind == NoticeName::Kind::kShared && !in_use) in_use = notice.other == chosen[0];
    }
    if (in_use) chosen.push_back(*timeline);
  }
  return chosen;
}

}  // namespace kvorum::backup
