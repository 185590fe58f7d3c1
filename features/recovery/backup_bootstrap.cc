#include "features/recovery/backup_bootstrap.h"

#include <absl/cleanup/cleanup.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "base/log/log.h"
#include "base/strings.h"
#include "features/backup/catalog/bootstrap_record.h"
#include "features/backup/catalog/catalog.h"
#include "features/backup/restore/latest_timeline.h"
#include "features/backup/restore/missing_entries.h"
#include "features/backup/restore/reporting.h"

namespace kvorum::recovery {
namespace {

using BootstrapFlags = backup::Options::Bootstrap;

// The highest revision that `snapshot restore` and the import of a snapshot accept.
constexpr int64_t kMaxBumpedRevision = int64_t{1} << 62;

struct FlagNames {
  const char* timeline;
  const char* revision;
  const char* or_start_empty;
};
constexpr FlagNames kServerFlagNames = {"--backup-restore-timeline", "--backup-restore-revision",
                                        ", or pass --backup-bootstrap=empty"};
constexpr FlagNames kCommandFlagNames = {"--timeline", "--to-revision", ""};

// REQUIRES: `timelines` is not empty.
StatusOr<std::string> ChooseTimeline(backup::ObjectStore& store,
                                     const std::vector<std::string>& timelines,
                                     const std::string& wanted, const FlagNames& flags) {
  if (wanted == BootstrapFlags::kLatestTimeline || (wanted.empty() && timelines.size() == 1)) {
    RETURN_IF_ERROR(backup::CheckLatestEndsLast(store, timelines), flags.timeline);
    return timelines.back();
  }
  if (wanted.empty()) {
    return absl::FailedPreconditionError(
        StrCat("the backup has ", timelines.size(), " timelines, of which the latest is ",
               timelines.back(), "; set ", flags.timeline, " to a name or to 'latest'"));
  }
  if (std::ranges::find(timelines, wanted) != timelines.end()) return wanted;
  return absl::NotFoundError(StrCat("the backup has no timeline ", wanted));
}

// Returns the last entry of the timeline. If that is not restorable, an operator must accept the
// loss, because the missing objects may still exist elsewhere.
StatusOr<Index> EndOfTimeline(backup::ObjectStore& store, const std::string& timeline,
                              const FlagNames& flags) {
  ASSIGN_OR_RETURN(const auto bases, backup::ListBases(store, timeline));
  if (bases.empty()) {
    return absl::FailedPreconditionError(
        StrCat("timeline ", timeline, " has no base snapshot and cannot be restored; name another ",
               "with ", flags.timeline, flags.or_start_empty));
  }
  ASSIGN_OR_RETURN(const backup::Chain chain, backup::FollowChain(store, timeline, bases.back()));
  ASSIGN_OR_RETURN(const auto missing, backup::FindMissingEntries(store, timeline, chain.last));
  if (!missing) return chain.last;
  return absl::FailedPreconditionError(
      StrCat("entries ", missing->first.value(), " to ", missing->last.value(), " of timeline ",
             timeline, " are missing; to restore the state before them, without any later write, ",
             "pass ", flags.revision, "=", chain.revision.value()));
}

// Fails if the names of the objects prove that the timeline lacks `revision`.
Status CheckMayHaveRevision(backup::ObjectStore& store, const std::string& timeline,
                            Revision revision) {
  ASSIGN_OR_RETURN(auto bases, backup::ListBases(store, timeline));
  std::erase_if(bases, [&](const backup::BaseName& base) { return base.revision > revision; });
  if (!bases.empty()) {
    const backup::BaseName& base = bases.back();
    ASSIGN_OR_RETURN(const backup::Chain chain, backup::FollowChain(store, timeline, base));
    // The chain's revision is a lower bound, but each entry creates at most one revision.
    if (revision <= chain.revision ||
        std::cmp_less_equal(revision - base.revision, chain.last - base.index)) {
      return absl::OkStatus();
    }
  }
  ASSIGN_OR_RETURN(const auto points, backup::ListRestorePoints(store, timeline));
  if (std::ranges::contains(points, revision, &backup::BaseName::revision)) return absl::OkStatus();
  return absl::OutOfRangeError(StrCat("revision ", revision.value(), " of timeline ", timeline,
                                      " is not restorable; see `kvorumutl backup list URL`"));
}

// Returns a lower bound of the highest revision in any timeline.
StatusOr<int64_t> HighestBackedUpRevision(backup::ObjectStore& store) {
  Revision highest;
  ASSIGN_OR_RETURN(const auto timelines, backup::ListTimelines(store));
  for (const std::string& timeline : timelines) {
    ASSIGN_OR_RETURN(const auto bases, backup::ListBases(store, timeline));
    ASSIGN_OR_RETURN(const auto newest,
                     backup::ListNewestSegments(store, timeline, Index(0), /*limit=*/1));
    if (!bases.empty()) highest = std::max(highest, bases.back().revision);
    if (!newest.empty()) highest = std::max(highest, newest.back().revision);
  }
  return std::min(highest.value(), kMaxBumpedRevision);
}

// Returns the amount by which `restored` is raised. An earlier recovery may already have used the
// revisions after one default bump, so that bump is repeated until it clears every timeline by
// half of its amount. Whole multiples let the founders agree while another timeline grows.
StatusOr<int64_t> BumpAmount(backup::ObjectStore& store, int64_t restored, int64_t requested) {
  if (requested != backup::kDefaultRevisionBump) return requested;
  ASSIGN_OR_RETURN(const int64_t highest, HighestBackedUpRevision(store));
  const int64_t lost = std::max<int64_t>(highest - restored, 0);
  return ((lost + requested / 2) / requested + 1) * requested;
}

// Returns the name of the bootstrap record of `options`, or "" if they may stay set.
std::string OneTimeSettings(const BootstrapFlags& options) {
  if (options.mode == BootstrapFlags::Mode::kEmpty) return "empty";
  const std::string timeline =
      options.timeline.empty() ? BootstrapFlags::kLatestTimeline : options.timeline;
  if (timeline == BootstrapFlags::kLatestTimeline && options.revision == 0) return "";
  return StrCat("restore-", timeline, "-", options.revision);
}

std::string ProgressText(const backup::RestoreProgress& progress) {
  using Phase = backup::RestoreProgress::Phase;
  const std::string amount =
      progress.total == 0 ? StrCat(progress.done) : StrCat(progress.done, " of ", progress.total);
  switch (progress.phase) {
    case Phase::kDownload:
      return StrCat("downloaded ", amount, " bytes");
    case Phase::kImport:
      return StrCat("imported ", amount, " bytes");
    case Phase::kReplay:
      return StrCat("replayed ", amount, " entries");
    case Phase::kExport:
      return StrCat("wrote ", amount, " bytes");
  }
  return "";
}

}  // namespace

Status BackupBootstrap::CheckNotUsedBefore(const std::vector<std::string>& timelines) const {
  const std::string settings = OneTimeSettings(options_);
  if (for_command_ || settings.empty()) return absl::OkStatus();
  ASSIGN_OR_RETURN(const bool used, backup::HasCreatedCluster(*target_.store, settings, timelines));
  if (!used) return absl::OkStatus();
  return absl::FailedPreconditionError(StrCat(
      options_.mode == BootstrapFlags::Mode::kEmpty ? "--backup-bootstrap=empty has"
                                                    : "this timeline and revision have",
      " already created a cluster, and the backup has since continued in timeline ",
      timelines.back(),
      ". To keep those writes, set --backup-bootstrap=restore and "
      "--backup-restore-timeline=latest, without --backup-restore-revision. To start without them, "
      "delete ",
      backup::BootstrapRecordDirectory(settings), " at --backup-url"));
}

// A failure must not prevent the bootstrap, because an empty start needs no working target.
void BackupBootstrap::RecordBootstrap() {
  const std::string settings = OneTimeSettings(options_);
  if (settings.empty()) return;
  const StatusOr<std::vector<std::string>> timelines = backup::ListTimelines(*target_.store);
  const Status written = timelines.ok()
                             ? backup::WriteBootstrapRecord(*target_.store, settings, *timelines)
                             : timelines.status();
  if (written.ok()) return;
  LOG_WARN(
      "failed to record this bootstrap at --backup-url; remove --backup-bootstrap=empty, or the "
      "timeline and revision to restore, before the next total loss",
      {"error", written});
}

StatusOr<std::string> BackupBootstrap::ChoosePoint() {
  backup::ObjectStore& store = *target_.store;
  const StatusOr<std::vector<std::string>> timelines = backup::ListTimelines(store);
  if (options_.mode == BootstrapFlags::Mode::kEmpty) {
    if (timelines.ok()) RETURN_IF_ERROR(CheckNotUsedBefore(*timelines));
    return "";
  }
  if (!timelines.ok()) {
    return absl::UnavailableError(
        StrCat("cannot determine whether a backup exists: ", timelines.status().message()));
  }
  if (timelines->empty()) {
    if (for_command_) {
      return absl::NotFoundError("there is no backup at --backup-url; check the URL and its mount");
    }
    if (options_.mode == BootstrapFlags::Mode::kRestore && requires_backup_) {
      return absl::NotFoundError(
          "there is no backup to restore at --backup-url, and --initial-cluster-state=existing "
          "forbids an empty start; check the URL and its mount");
    }
    const bool named =
        !options_.timeline.empty() && options_.timeline != BootstrapFlags::kLatestTimeline;
    if (named || options_.revision != 0) {
      return absl::NotFoundError(
          "a timeline or revision to restore is set, but there is no backup at --backup-url");
    }
    if (options_.mode == BootstrapFlags::Mode::kRestore && !std::exchange(warned_empty_, true)) {
      LOG_WARN("there is no backup to restore at --backup-url; a new cluster starts empty");
    }
    return "";
  }
  if (options_.mode == BootstrapFlags::Mode::kRefuse) {
    return absl::AlreadyExistsError(
        StrCat("no member has data, but there is a backup at --backup-url (latest timeline: ",
               timelines->back(), ")"));
  }
  const FlagNames& flags = for_command_ ? kCommandFlagNames : kServerFlagNames;
  ASSIGN_OR_RETURN(timeline_, ChooseTimeline(store, *timelines, options_.timeline, flags));
  RETURN_IF_ERROR(CheckNotUsedBefore(*timelines));
  if (options_.revision > 0) {
    point_ = {.revision = Revision(options_.revision)};
    // The restore would notice it only after the operator has confirmed.
    if (for_command_) RETURN_IF_ERROR(CheckMayHaveRevision(store, timeline_, *point_.revision));
    return StrCat("revision ", options_.revision, " of timeline ", timeline_);
  }
  ASSIGN_OR_RETURN(const Index end, EndOfTimeline(store, timeline_, flags));
  point_ = {.index = end};
  return StrCat("entry ", end.value(), " of timeline ", timeline_);
}

StatusOr<join::RestoredFile> BackupBootstrap::Restore(const std::string& dir,
                                                      const OnProgress& on_progress) {
  join::RestoredFile file{.path = JoinPath(dir, "backend")};
  // The operator may have added a key that an earlier attempt lacked.
  if (target_.reload_keys) target_.keys.Set(target_.reload_keys().value_or(target_.keys.Get()));
  const backup::KeyRing keys = target_.keys.Get();
  backup::RestoreRequest request{.env = &env_,
                                 .clock = &clock_,
                                 .store = target_.store.get(),
                                 .keys = &keys,
                                 .timeline = timeline_,
                                 .point = point_,
                                 .work_dir = JoinPath(dir, "work"),
                                 .parallel_reads = backup::kParallelSegmentReads,
                                 .memory_limit_bytes = memory_limit_bytes_};
  request.backend_output = file.path;
  request.on_progress = [&](const backup::RestoreProgress& progress) {
    return on_progress(ProgressText(progress));
  };
  request.on_warning = [&file](const std::string& warning) {
    file.warnings.push_back(warning);
    LOG_WARN("the restore found a problem in the backup", {"detail", warning});
  };
  const auto log_retry = [](const Status& error) {
    LOG_WARN("the restore cannot read the backup; will retry", {"error", error});
  };
  target_.store->SetRetryPolicy(
      {.timeout = backup::kRestoreRetryTimeout, .on_first_retry = log_retry});
  const absl::Cleanup reset_policy = [this] { target_.store->SetRetryPolicy({}); };
  ASSIGN_OR_RETURN(const backup::Restored restored, backup::Restore(request));
  const int64_t revision = restored.revision.value();
  file.origin =
      StrCat("timeline ", timeline_, " at entry ", restored.index.value(), ", revision ", revision);
  if (options_.bump_revision == 0) return file;
  ASSIGN_OR_RETURN(const int64_t bump,
                   BumpAmount(*target_.store, revision, options_.bump_revision));
  if (bump > kMaxBumpedRevision - revision) {
    return absl::InvalidArgumentError("the revision bump would exceed the maximum revision");
  }
  file.bump_to = Revision(revision + bump);
  StrAppend(&file.origin, " bumped to ", file.bump_to->value());
  return file;
}

std::unique_ptr<join::BackupSource> BackupBootstrap::ForCommand(
    const server::LocalCommand& command) const {
  const auto revision = [&command](const std::string& flag) {
    return static_cast<int64_t>(std::min<uint64_t>(command.Number(flag), kMaxBumpedRevision));
  };
  const BootstrapFlags options{.mode = BootstrapFlags::Mode::kRestore,
                               .timeline = command.Text("timeline"),
                               .revision = revision("to-revision"),
                               .bump_revision = revision("bump-revision")};
  auto source =
      std::make_unique<BackupBootstrap>(options, &target_, &env_, &clock_, memory_limit_bytes_);
  source->for_command_ = true;
  return source;
}

StatusOr<std::map<std::string, std::string>> BackupBootstrap::DescribeTimelines() {
  backup::ObjectStore& store = *target_.store;
  ASSIGN_OR_RETURN(const auto timelines, backup::ListTimelines(store));
  std::map<std::string, std::string> texts;
  for (const std::string& timeline : timelines) {
    std::string& text = texts[timeline] = timeline;
    ASSIGN_OR_RETURN(const auto newest,
                     backup::ListNewestSegments(store, timeline, Index(0), /*limit=*/1));
    for (const backup::SegmentName& end : newest) {
      StrAppend(&text, " ends at ", backup::TimestampText(end.time), ", entry ", end.last.value(),
                ", revision ", end.revision.value());
    }
  }
  return texts;
}

}  // namespace kvorum::recovery
