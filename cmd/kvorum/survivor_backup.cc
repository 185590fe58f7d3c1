#include "cmd/kvorum/survivor_backup.h"

#include <algorithm>
#include <future>
#include <optional>
#include <vector>

#include "base/strings.h"
#include "base/threads/notification.h"
#include "features/backup/catalog/catalog.h"
#include "features/backup/format/layout.h"
#include "features/backup/format/segment.h"
#include "features/backup/store/open_store.h"
#include "features/backup/upload/files.h"
#include "server/bootstrap/data_paths.h"
#include "server/datadir/state_file.h"

namespace kvorum {
namespace {

// A target gets little time for its first response, and then enough for a long timeline.
constexpr Duration kFirstListingTimeout = std::chrono::seconds(4);
constexpr Duration kTimelineListingTimeout = std::chrono::seconds(30);
constexpr size_t kObservedSegments = 64;
// Segments that end more than this many entries before the survivor's state are not listed.
constexpr uint64_t kObservedBacklog = 512;

// Runs `work`, and cancels `store` permanently after `timeout`.
template <typename Work>
auto WithinTimeout(backup::ObjectStore& store, Duration timeout, const Work& work) {
  Notification done;
  const std::future<void> watchdog = std::async(std::launch::async, [&] {
    if (!done.WaitFor(timeout)) store.Cancel();
  });
  auto result = work();
  done.Notify();
  if (absl::IsCancelled(result.status())) {
    result = absl::DeadlineExceededError("the target does not respond");
  }
  return result;
}

// Member IDs repeat in clones and after a second bootstrap, so they are only the second choice.
StatusOr<std::string> FindOwnTimeline(backup::ObjectStore& store,
                                      const std::vector<std::string>& timelines,
                                      const std::string& recorded,
                                      const std::set<MemberId>& members) {
  if (std::ranges::count(timelines, recorded) > 0) return recorded;
  for (auto name = timelines.rbegin(); name != timelines.rend() && *name > recorded; ++name) {
    ASSIGN_OR_RETURN(const auto newest,
                     backup::ListNewestSegments(store, *name, Index(0), kObservedSegments));
    for (const backup::SegmentName& segment : newest) {
      if (members.contains(segment.upload.member)) return *name;
    }
  }
  return absl::NotFoundError("the target has no timeline of this cluster");
}

// Entries without a request, which elections append, change no data.
std::optional<server::BackupListing::End> RestorableEnd(backup::ObjectStore& store,
                                                        const std::string& timeline,
                                                        const backup::BaseName& base,
                                                        std::vector<backup::SegmentName> newest,
                                                        const recovery::BackupQuery& query) {
  if (!newest.empty() && newest.back().last > query.applied) {
    // If a listing fails now, the segments that were already seen must still count.
    const StatusOr<backup::Chain> chain = backup::FollowChain(store, timeline, base);
    if (chain.ok() && chain->last < newest.back().last) {
      newest = backup::ListSegmentsNear(store, timeline, std::max(base.index, query.applied),
                                        chain->last)
                   .value_or(newest);
      std::erase_if(newest, [&](const auto& segment) { return segment.last > chain->last; });
    }
  }
  // A base snapshot can overtake the segments.
  if ((newest.empty() || newest.back().last < base.index) && base.revision > query.revision) {
    return {{.index = base.index, .revision = base.revision}};
  }
  std::erase_if(newest, [](const auto& segment) { return segment.request == 0; });
  if (newest.empty()) return std::nullopt;
  const backup::SegmentName& last = newest.back();
  return {{.index = last.last, .request = last.request, .revision = last.revision}};
}

}  // namespace

StatusOr<server::BackupListing> ListOwnTimeline(backup::ObjectStore& store,
                                                const std::string& recorded,
                                                const recovery::BackupQuery& query) {
  ASSIGN_OR_RETURN(const auto timelines, backup::ListTimelines(store, recorded));
  std::string timeline = query.timeline;
  if (timeline.empty()) {
    ASSIGN_OR_RETURN(timeline, FindOwnTimeline(store, timelines, recorded, query.members));
  }
  const Index from = query.applied - std::min(query.applied.value(), kObservedBacklog);
  ASSIGN_OR_RETURN(const auto bases, backup::ListBases(store, timeline));
  ASSIGN_OR_RETURN(const auto newest,
                   backup::ListNewestSegments(store, timeline, from, kObservedSegments));
  server::BackupListing listing{.timeline = timeline, .description = "timeline " + timeline};
  for (const auto& base : bases) listing.uploads[base.Path(timeline)] = base.upload.member;
  for (const auto& one : newest) listing.uploads[one.Path(timeline)] = one.upload.member;
  if (!bases.empty()) listing.end = RestorableEnd(store, timeline, bases.back(), newest, query);
  if (listing.end) {
    StrAppend(&listing.description, ": restorable up to index ", listing.end->index.value(),
              ", revision ", listing.end->revision.value());
  } else {
    listing.description += ": nothing newer is restorable";
  }
  if (!timelines.empty() && timelines.back() > timeline) {
    StrAppend(&listing.description, ". Later timelines, up to ", timelines.back(),
              ", are NOT COMPARED");
  }
  return listing;
}

recovery::BackupWitness NewBackupWitness(const flags::Outcome& flags) {
  if (flags.backup.url.empty()) return {};
  const auto list =
      [&flags](const recovery::BackupQuery& query) -> StatusOr<server::BackupListing> {
    // The member's own store must not be cancelled.
    ASSIGN_OR_RETURN(const auto store,
                     backup::OpenObjectStore(
                         flags.backup.url, {.use_proxy_environment = flags.use_proxy_environment}));
    RETURN_IF_ERROR(WithinTimeout(*store, kFirstListingTimeout, [&] {
                      return store->List(std::string(backup::kLayoutDirectory), "");
                    }).status());
    const server::StateFile file(PosixEnv(), server::DataPaths::Of(*flags.config).member,
                                 backup::kTimelineFile);
    std::string recorded = file.Read().value_or(std::nullopt).value_or("");
    if (!backup::TimelineStart(recorded)) recorded.clear();
    return WithinTimeout(*store, kTimelineListingTimeout,
                         [&] { return ListOwnTimeline(*store, recorded, query); });
  };
  return {.url = flags.backup.url,
          .key_file = flags.backup.key_file,
          .list = list,
          .request_id = backup::RequestIdOf};
}

}  // namespace kvorum
