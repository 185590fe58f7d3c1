#include "cmd/kvorum/survivor_backup.h"

#include <algorithm>
#include <future>
#include <map>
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

// Runs `work`, and cancels `store` permanently after `timeout`, or once `query` is cancelled.
template <typename Work>
auto WithinTimeout(backup::ObjectStore& store, Duration timeout, const recovery::BackupQuery& query,
                   const Work& work) {
  Notification done;
  const TimePoint deadline = SystemClock().Now() + timeout;
  const std::future<void> watchdog = std::async(std::launch::async, [&] {
    while (!done.WaitFor(std::chrono::milliseconds(100))) {
      if (query.cancelled() || SystemClock().Now() >= deadline) return store.Cancel();
    }
  });
  auto result = work();
  done.Notify();
  if (absl::IsCancelled(result.status())) {
    result = absl::DeadlineExceededError("the target does not respond");
  }
  return result;
}

// The newest objects of a timeline.
struct Tail {
  std::vector<backup::BaseName> bases;
  std::vector<backup::SegmentName> segments;
  std::map<std::string, MemberId> uploads;
  Index last;
};

StatusOr<Tail> ListTail(backup::ObjectStore& store, const std::string& timeline, Index from) {
  Tail tail;
  ASSIGN_OR_RETURN(tail.bases, backup::ListBases(store, timeline));
  ASSIGN_OR_RETURN(tail.segments,
                   backup::ListNewestSegments(store, timeline, from, kObservedSegments));
  for (const auto& base : tail.bases) tail.uploads[base.Path(timeline)] = base.upload.member;
  for (const auto& one : tail.segments) tail.uploads[one.Path(timeline)] = one.upload.member;
  if (!tail.bases.empty()) tail.last = tail.bases.back().index;
  if (!tail.segments.empty()) tail.last = std::max(tail.last, tail.segments.back().last);
  return tail;
}

// Returns true if a known member has written `timeline`, or its writer has left `previous` for it.
// Member IDs repeat in clones and after a second bootstrap, so the request IDs must not differ.
StatusOr<bool> MayBeOwn(backup::ObjectStore& store, const std::string& timeline, const Tail& tail,
                        const std::string& previous, const recovery::BackupQuery& query) {
  const auto is_known = [&](const auto& upload) { return query.members.contains(upload.second); };
  if (std::ranges::none_of(tail.uploads, is_known)) {
    ASSIGN_OR_RETURN(const auto notices, backup::ListNotices(store, timeline));
    const auto has_left = [&](const backup::NoticeName& notice) {
      return notice.kind != backup::NoticeName::Kind::kShared && notice.other == previous;
    };
    if (std::ranges::none_of(notices, has_left)) return false;
  }
  if (query.requests.empty()) return true;
  ASSIGN_OR_RETURN(const auto shared,
                   backup::ListSegmentsNear(store, timeline, query.requests.begin()->first,
                                            query.requests.rbegin()->first));
  return std::ranges::none_of(shared, [&](const backup::SegmentName& segment) {
    const auto own = query.requests.find(segment.last);
    return own != query.requests.end() && segment.request != 0 && segment.request != own->second;
  });
}

// If the recorded timeline has vanished, the cluster may have returned to an older one.
StatusOr<std::string> FindOwnTimeline(backup::ObjectStore& store,
                                      const std::vector<std::string>& timelines,
                                      const std::string& recorded,
                                      const recovery::BackupQuery& query) {
  if (std::ranges::count(timelines, recorded) > 0) return recorded;
  StatusOr<std::string> found = absl::NotFoundError("the target has no timeline of this cluster");
  for (auto name = timelines.rbegin(); name != timelines.rend(); ++name) {
    ASSIGN_OR_RETURN(const Tail tail, ListTail(store, *name, Index(0)));
    ASSIGN_OR_RETURN(const bool own, MayBeOwn(store, *name, tail, recorded, query));
    if (!own) continue;
    found = *name;
    if (!tail.bases.empty()) break;  // A timeline without one must not hide a restorable timeline.
  }
  return found;
}

// Entries without a request, which elections append, change no data.
std::optional<server::BackupListing::End> RestorableEnd(backup::ObjectStore& store,
                                                        const std::string& timeline,
                                                        const backup::BaseName& base,
                                                        std::vector<backup::SegmentName> newest,
                                                        const recovery::BackupQuery& query,
                                                        bool is_successor) {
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
  // A base snapshot can overtake the segments. In a successor, its revision proves nothing, because
  // another survivor may have recovered with other data.
  const bool overtakes = newest.empty() || newest.back().last < base.index;
  std::erase_if(newest, [](const auto& segment) { return segment.request == 0; });
  if (is_successor ? newest.empty() || newest.back().last < base.index
                   : overtakes && base.revision > query.revision) {
    return {{.index = base.index, .revision = base.revision}};
  }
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
    ASSIGN_OR_RETURN(timeline, FindOwnTimeline(store, timelines, recorded, query));
  }
  const Index from = query.applied - std::min(query.applied.value(), kObservedBacklog);
  ASSIGN_OR_RETURN(Tail own, ListTail(store, timeline, from));
  server::BackupListing listing{.uploads = own.uploads};
  // The cluster may have left the timeline while the survivor was down, after a fork or a recovery.
  for (const std::string& later : timelines) {
    if (later <= timeline) continue;
    ASSIGN_OR_RETURN(const Tail tail, ListTail(store, later, from));
    if (tail.last <= query.applied) continue;
    ASSIGN_OR_RETURN(const bool continues, MayBeOwn(store, later, tail, timeline, query));
    if (!continues) continue;
    listing.uploads.insert(tail.uploads.begin(), tail.uploads.end());
    if (tail.bases.empty() || !query.timeline.empty()) continue;
    timeline = later;
    own = tail;
  }
  listing.timeline = timeline;
  listing.is_inferred = timeline != recorded;
  listing.description = StrCat("timeline ", timeline, listing.is_inferred ? " (inferred)" : "");
  if (!own.bases.empty()) {
    const bool is_successor = listing.is_inferred && std::ranges::count(timelines, recorded) > 0;
    listing.end =
        RestorableEnd(store, timeline, own.bases.back(), own.segments, query, is_successor);
  }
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
    RETURN_IF_ERROR(WithinTimeout(*store, kFirstListingTimeout, query, [&] {
                      return store->List(std::string(backup::kLayoutDirectory), "");
                    }).status());
    const server::StateFile file(PosixEnv(), server::DataPaths::Of(*flags.config).member,
                                 backup::kTimelineFile);
    std::string recorded = file.Read().value_or(std::nullopt).value_or("");
    if (!backup::TimelineStart(recorded)) recorded.clear();
    return WithinTimeout(*store, kTimelineListingTimeout, query,
                         [&] { return ListOwnTimeline(*store, recorded, query); });
  };
  return {.url = flags.backup.url,
          .key_file = flags.backup.key_file,
          .list = list,
          .request_id = backup::RequestIdOf};
}

}  // namespace kvorum
