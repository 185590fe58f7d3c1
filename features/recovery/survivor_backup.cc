#include "features/recovery/survivor_backup.h"

#include <absl/strings/str_join.h>

#include <algorithm>
#include <functional>
#include <future>
#include <map>
#include <optional>
#include <set>
#include <tuple>
#include <utility>
#include <vector>

#include "base/strings.h"
#include "base/threads/notification.h"
#include "features/backup/catalog/catalog.h"
#include "features/backup/format/layout.h"
#include "features/backup/format/segment.h"
#include "features/backup/open_store.h"
#include "features/backup/upload/files.h"
#include "server/datadir/data_paths.h"
#include "server/datadir/state_file.h"

namespace kvorum::recovery {
namespace {

// A target gets little time for its first response, and then enough for a long timeline.
constexpr Duration kFirstListingTimeout = std::chrono::seconds(4);
constexpr Duration kTimelineListingTimeout = std::chrono::seconds(30);
constexpr size_t kObservedSegments = 64;
// Segments that end more than this many entries before the survivor's state are not listed.
constexpr uint64_t kObservedBacklog = 512;

// Runs `work`, and cancels `store` permanently after `timeout`, or once `query` is cancelled.
template <typename Work>
auto WithinTimeout(backup::ObjectStore& store, Duration timeout, const BackupQuery& query,
                   const Work& work) {
  Notification done;
  const TimePoint deadline = SystemClock().Now() + timeout;
  [[maybe_unused]] const std::future<void> watchdog = std::async(std::launch::async, [&] {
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
  backup::Timestamp time;  // The latest time in these objects.
};

StatusOr<Tail> ListTail(backup::ObjectStore& store, const std::string& timeline, Index from) {
  Tail tail;
  ASSIGN_OR_RETURN(tail.bases, backup::ListBases(store, timeline));
  ASSIGN_OR_RETURN(tail.segments,
                   backup::ListNewestSegments(store, timeline, from, kObservedSegments));
  for (const auto& base : tail.bases) tail.uploads[base.Path(timeline)] = base.upload.member;
  for (const auto& one : tail.segments) tail.uploads[one.Path(timeline)] = one.upload.member;
  if (!tail.bases.empty()) {
    tail.last = tail.bases.back().index;
    tail.time = tail.bases.back().time;
  }
  if (!tail.segments.empty()) {
    tail.last = std::max(tail.last, tail.segments.back().last);
    tail.time = std::max(tail.time, tail.segments.back().time);
  }
  return tail;
}

// Returns true if a known member has written `timeline`, or if it continues one of `previous`.
// Member IDs repeat in clones and after a second bootstrap, so the request IDs must not differ.
StatusOr<bool> MayBeOwn(backup::ObjectStore& store, const std::string& timeline, const Tail& tail,
                        const std::set<std::string>& previous, const BackupQuery& query) {
  const auto is_known = [&](const auto& upload) { return query.members.contains(upload.second); };
  if (std::ranges::none_of(tail.uploads, is_known)) {
    ASSIGN_OR_RETURN(const auto notices, backup::ListNotices(store, timeline));
    const auto has_left = [&](const backup::NoticeName& notice) {
      return notice.kind != backup::NoticeName::Kind::kShared && previous.contains(notice.other);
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

// Entries without a request, which elections append, change no data.
std::optional<server::BackupListing::End> RestorableEnd(
    backup::ObjectStore& store, const std::string& timeline, const backup::BaseName& base,
    std::vector<backup::SegmentName> newest, const BackupQuery& query, bool is_successor) {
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
    return {{.timeline = timeline, .index = base.index, .revision = base.revision}};
  }
  if (newest.empty()) return std::nullopt;
  const backup::SegmentName& last = newest.back();
  return {{.timeline = timeline,
           .index = last.last,
           .request = last.request,
           .revision = last.revision}};
}

// A timeline that may belong to the survivor's cluster.
struct Related {
  std::string name;
  bool is_inferred = false;
  backup::Timestamp time;
  std::optional<server::BackupListing::End> end;
  bool is_newer = false;  // It ends after the survivor's state.

  // Orders the timelines for the advice to restore one. A bump makes revisions incomparable, so the
  // time comes first. No refusal depends on it.
  auto Rank() const {
    using Reach = std::tuple<backup::Timestamp, Revision, Index>;
    const Reach reach = is_newer ? Reach(time, end->revision, end->index) : Reach();
    return std::tuple(reach, !is_inferred, end.has_value(), name);
  }
  std::string Describe() const {
    const std::string text = StrCat("timeline ", name, is_inferred ? " (inferred)" : "");
    if (!end) return text + ": nothing newer is restorable";
    return StrCat(text, ": restorable up to index ", end->index.value(), ", revision ",
                  end->revision.value());
  }
};

// Fills in what `listing` says about `related`, which must not be empty.
void Summarize(std::vector<Related> related, server::BackupListing* listing) {
  std::ranges::sort(related, std::greater(), &Related::Rank);
  listing->timeline = related.front().name;
  listing->is_inferred = related.front().is_inferred;
  listing->description = related.front().Describe();
  for (const Related& one : related) {
    if (one.end) listing->ends.push_back(*one.end);
    if (one.is_newer && &one != &related.front()) listing->description += "; " + one.Describe();
  }
}

}  // namespace

// The cluster may have left the recorded timeline while the survivor was down, after a fork or a
// recovery. If that timeline has vanished, the cluster may even have returned to an older one. No
// timeline replaces another, because a copy of a member can create one beside the cluster's.
StatusOr<server::BackupListing> ListOwnTimelines(backup::ObjectStore& store,
                                                 const std::string& recorded,
                                                 const BackupQuery& query) {
  // "~" sorts after every name, so no timeline is opened yet, and none can fail this listing.
  ASSIGN_OR_RETURN(const auto timelines, backup::ListTimelines(store, /*unchecked=*/"~"));
  const bool has_recorded = std::ranges::count(timelines, recorded) > 0;
  const Index from =
      has_recorded ? query.applied - std::min(query.applied.value(), kObservedBacklog) : Index(0);
  server::BackupListing listing;
  std::vector<Related> related;
  std::set<std::string> previous = {recorded};
  std::string latest;  // The last timeline that was read and is not empty.
  const auto add_if_related = [&](const std::string& name) -> Status {
    ASSIGN_OR_RETURN(const Tail tail, ListTail(store, name, from));
    if (!tail.uploads.empty()) latest = name;
    Related one{.name = name, .is_inferred = name != recorded, .time = tail.time};
    const bool is_successor = has_recorded && one.is_inferred;
    if (is_successor && tail.last <= query.applied) return absl::OkStatus();
    if (one.is_inferred) {
      ASSIGN_OR_RETURN(const bool own, MayBeOwn(store, name, tail, previous, query));
      if (!own) return absl::OkStatus();
    }
    if (!tail.bases.empty()) {
      one.end = RestorableEnd(store, name, tail.bases.back(), tail.segments, query, is_successor);
    }
    one.is_newer = one.end && one.end->index > query.applied;
    listing.uploads.insert(tail.uploads.begin(), tail.uploads.end());
    previous.insert(name);
    related.push_back(std::move(one));
    return absl::OkStatus();
  };
  Status failure;
  for (const std::string& name : timelines) {
    if ((has_recorded && name < recorded) || (query.skipped && query.skipped->contains(name)))
      continue;
    const Status added = add_if_related(name);
    if (query.skipped) RETURN_IF_ERROR(added);
    if (!added.ok()) listing.unread.insert(name);
    failure.Update(added);
  }
  if (related.empty()) {
    return failure.ok() ? absl::NotFoundError("the target has no timeline of this cluster")
                        : failure;
  }
  const bool has_later = latest > related.back().name;
  Summarize(std::move(related), &listing);
  if (!failure.ok()) {
    StrAppend(&listing.description, ". NOT COMPARED: ", absl::StrJoin(listing.unread, ", "), " (",
              failure.message(), ")");
  }
  if (has_later) {
    StrAppend(&listing.description, ". Later timelines, up to ", latest, ", are NOT COMPARED");
  }
  return listing;
}

BackupWitness NewBackupWitness(const backup::Options& options, const server::Config& config,
                               bool use_proxy_environment) {
  if (options.url.empty()) return {};
  const auto list = [&options, &config, use_proxy_environment](
                        const BackupQuery& query) -> StatusOr<server::BackupListing> {
    // The member's own store must not be cancelled.
    ASSIGN_OR_RETURN(
        const auto store,
        backup::OpenObjectStore(options.url, {.use_proxy_environment = use_proxy_environment}));
    RETURN_IF_ERROR(WithinTimeout(*store, kFirstListingTimeout, query, [&] {
                      return store->List(std::string(backup::kLayoutDirectory), "");
                    }).status());
    const server::StateFile file(PosixEnv(), server::DataPaths::Of(config).member,
                                 backup::kTimelineFile);
    std::string recorded = file.Read().value_or(std::nullopt).value_or("");
    if (!backup::TimelineStart(recorded)) recorded.clear();
    return WithinTimeout(*store, kTimelineListingTimeout, query,
                         [&] { return ListOwnTimelines(*store, recorded, query); });
  };
  return {.url = options.url,
          .key_file = options.key_file,
          .list = list,
          .request_id = backup::RequestIdOf};
}

}  // namespace kvorum::recovery
