#include "tests/sim/backup/simulated_backup.h"

#include <algorithm>
#include <string>

#include "base/strings.h"
#include "features/backup/format/envelope.h"
#include "features/backup/status.h"
#include "tests/sim/backup/restore_checker.h"
#include "tests/sim/coverage.h"

namespace kvorum::sim {
namespace {

using namespace std::chrono_literals;  // NOLINT(google-build-using-namespace)

constexpr Duration kLossPollInterval = 100ms;
// A leader that cannot recognize its timeline waits this long before it starts one.
constexpr Duration kMaxTimelineSearch = 2s;
// The uploader waits for the WAL's writes and syncs, so such a disk alone can use up kMaxLoss.
constexpr Duration kVerySlowDisk = 1s;
constexpr int kRandomRestores = 5;

CoveragePoint timeline_matched("backup: timeline matched");
CoveragePoint follower_took_over("backup: follower took over");
CoveragePoint uploader_yielded("backup: uploader yielded");
CoveragePoint gap_recorded("backup: gap recorded");
CoveragePoint fork_noticed("backup: another history noticed in the timeline");
CoveragePoint neighbor_noticed("backup: another cluster's timeline noticed");
CoveragePoint vanishing_noticed("backup: vanished objects noticed");
CoveragePoint loss_checked("backup: write restorable within 5 s");

backup::Schedule DrawSchedule(Draw& draw) {
  backup::Schedule schedule;
  schedule.retention = draw.OneIn(4) ? 12s : 0s;
  if (!draw.OneIn(3)) schedule.base_interval = 8s;
  if (draw.OneIn(3)) schedule.segment_bytes = 8'000;
  if (!draw.OneIn(3)) schedule.check_interval = 2s;
  schedule.checkpoint_interval = 4s;
  if (draw.OneIn(2)) schedule.audit_interval = 7s;
  return schedule;
}

}  // namespace

SimulatedBackup::SimulatedBackup(const Settings* settings, SimulatedCluster* cluster,
                                 Checkers* checkers)
    : settings_(*settings),
      cluster_(*cluster),
      scheduler_(cluster->scheduler()),
      checkers_(*checkers),
      draw_(scheduler_.NewRandom()),
      target_(&scheduler_),
      schedule_(DrawSchedule(draw_)),
      accident_(cluster, &target_, &keys_),
      uploaders_(cluster->node_count()) {
  if (draw_.OneIn(4) || accident_.kind() == BackupAccident::Kind::kWrongKey) {
    keys_ = backup::KeyRing::Parse(std::string(64, '7')).value();
  }
  for (size_t number = 0; number < cluster_.node_count(); ++number) {
    cluster_.node(number).SetBackup(this);
  }
  WatchLoss();
}

void SimulatedBackup::StartFaults() {
  Process& world = scheduler_.world();
  world.After(draw_.Between(0s, settings_.fault_time), "backup", [this] {
    if (!accident_.has_damaged()) at_disaster_ = target_.Copy();
  });
  world.Post("backup", [this] { accident_.Run(settings_.fault_time); });
  if (draw_.OneIn(4)) return;
  world.Post("backup", [this] { target_.InjectFaults(settings_.fault_time, settings_.founders); });
}

const backup::Target* SimulatedBackup::OnStart(Node& node) {
  Uploader& uploader = uploaders_[node.number()];
  uploader.failing_jobs = 0;
  uploader.search_time_left = kMaxTimelineSearch;
  backup::Target& target = targets_.emplace_back();
  target.store = target_.Connect(node.number());
  target.keys.Set(accident_.KeysFor(node));
  target.schedule = schedule_;
  return &target;
}

void SimulatedBackup::OnLogLine(Node& node, std::string_view msg) {
  Uploader& uploader = uploaders_[node.number()];
  if (msg.starts_with("the backup failed")) ++uploader.failing_jobs;
  if (msg.starts_with("the backup has recovered")) --uploader.failing_jobs;
  if (msg.starts_with("saved database snapshot")) uploader.received_snapshot = true;
  if (msg.starts_with("found the timeline")) timeline_matched.Hit();
  if (msg.starts_with("found the timeline") || msg.starts_with("started a timeline")) {
    uploader.search_time_left = 0s;
  }
  if (msg.starts_with("started to upload") && !node.leads()) follower_took_over.Hit();
  if (msg.starts_with("another member uploads")) uploader_yielded.Hit();
  if (msg.starts_with("a timeline of the backup has entries")) {
    fork_noticed.Hit();
    if (!accident_.fork()) scheduler_.Fail(StrCat("backup: ", node.name(), " reports a fork"));
  }
  if (msg.starts_with("a timeline of the backup has vanished") ||
      msg.starts_with("objects of the backup have disappeared")) {
    vanishing_noticed.Hit();
    if (!accident_.has_damaged()) {
      scheduler_.Fail(StrCat("backup: ", node.name(), " reports a loss, but nothing was lost"));
    }
  }
  if (msg.starts_with("another cluster has started")) neighbor_noticed.Hit();
  if (!msg.starts_with("the backup has a gap")) return;
  gap_recorded.Hit();
  if (!uploader.received_snapshot && node.HasWholeWal()) {
    scheduler_.Fail(StrCat("backup: ", node.name(), " records a gap, but has every entry"));
  }
}

void SimulatedBackup::WatchLoss() {
  if (accident_.has_damaged()) return;
  scheduler_.world().After(kLossPollInterval, "backup", [this] { WatchLoss(); });
  bool healthy = false;
  for (Node* const node : cluster_.ActiveNodes()) {
    if (!node->leads() || node->paused()) continue;
    if (node->revision() > last_seen_) {
      last_seen_ = node->revision();
      unchecked_.push_back({node->applied(), last_seen_, healthy_time_});
    }
    Uploader& uploader = uploaders_[node->number()];
    const bool backs_off = target_.had_faults() && uploader.failing_jobs > 0;
    if (!target_.IsHealthyFor(node->number()) || backs_off || accident_.HasWrongKey(*node)) {
      continue;
    }
    if (uploader.search_time_left > 0s) {
      uploader.search_time_left -= kLossPollInterval;
      continue;
    }
    if (node->disk().added_delay() >= kVerySlowDisk) continue;
    healthy |= !unchecked_.empty() && node->applied() >= unchecked_.front().index;
  }
  if (healthy) healthy_time_ += kLossPollInterval;
  while (!unchecked_.empty() && healthy_time_ - unchecked_.front().seen_at >= kMaxLoss) {
    const Write& write = unchecked_.front();
    if (!IsRestorable(write)) {
      scheduler_.Fail(
          StrCat("backup: revision ", write.revision.value(), " at index ", write.index.value(),
                 " is not restorable after ", FormatSeconds(kMaxLoss),
                 " with a healthy target; the backup ends at index ", restorable_.index.value()));
    }
    loss_checked.Hit();
    unchecked_.pop_front();
  }
}

// The entries after the last write may be empty, and a listed revision may be too low.
bool SimulatedBackup::IsRestorable(const Write& write) {
  const auto covered = [&] {
    return restorable_.index >= write.index || restorable_.revision >= write.revision;
  };
  if (covered()) return true;
  if (const std::optional<ListedTimeline> timeline = FurthestTimeline(target_.direct())) {
    restorable_ = {timeline->chains.back().last, timeline->chains.back().revision};
  }
  return covered();
}

bool SimulatedBackup::CaughtUp() {
  if (final_.index == Index(0)) {
    for (const Node* const node : cluster_.ActiveNodes()) {
      if (node->applied() > final_.index) final_ = {node->applied(), node->revision()};
    }
  }
  if (const std::string current = CurrentTimeline(); current != reported_) {
    reported_ = current;
    reported_since_ = scheduler_.Now();
  }
  if (reported_.empty()) return false;
  if (accident_.has_damaged()) {
    return scheduler_.Now() - reported_since_ > schedule_.check_interval + 2s;
  }
  if (!IsRestorable(final_)) return false;
  // The verification rejects an open gap, and a base snapshot that the segments have not reached.
  backup::ObjectStore& store = target_.direct();
  const ListedTimeline timeline = FurthestTimeline(store).value();
  const auto newest = backup::ListNewestSegments(store, timeline.name, Index(0), 1).value();
  const auto gaps = backup::ListGaps(store, timeline.name).value();
  return timeline.chains.back().last == std::max(newest.empty() ? Index(0) : newest.back().last,
                                                 gaps.empty() ? Index(0) : gaps.back().last);
}

std::string SimulatedBackup::CurrentTimeline() const {
  for (const Node* const node : cluster_.ActiveNodes()) {
    if (!node->leads()) continue;
    const std::shared_ptr<const backup::BackupStatus> status = node->backup_status();
    if (status && status->uploading && status->age == 0s && status->error.empty()) {
      return status->timeline;
    }
  }
  return "";
}

void SimulatedBackup::CheckReportedTimeline(backup::ObjectStore& store) {
  const ListedTimeline timeline{reported_, backup::ListChains(store, reported_).value()};
  if (timeline.chains.empty()) {
    scheduler_.Fail(
        StrCat("backup: timeline ", reported_, " is current, but has no base snapshot"));
  }
  Require(RestoreChecker(&store, &keys_, timeline, &checkers_).CheckLatest(final_.revision));
  if (const std::optional<BackupAccident::Fork>& fork = accident_.fork()) {
    const ListedTimeline forked{fork->timeline, backup::ListChains(store, fork->timeline).value()};
    Require(RestoreChecker(&store, &keys_, forked, &checkers_)
                .CheckForkIsNotCrossed(fork->first, fork->last));
  }
}

void SimulatedBackup::CheckRestores() {
  for (const auto& [path, bytes] : target_.objects()) {
    if (backup::ReadKeyId(target_.direct(), path).value() == keys_.FirstId()) continue;
    scheduler_.Fail(StrCat("backup: ", path, " does not use the cluster's key"));
  }
  const std::unique_ptr<backup::ObjectStore> at_end = target_.Copy();
  if (const auto timeline = at_disaster_ ? FurthestTimeline(*at_disaster_) : std::nullopt) {
    Require(RestoreChecker(at_disaster_.get(), &keys_, *timeline, &checkers_).CheckLatest());
  }
  CheckReportedTimeline(*at_end);
  if (accident_.has_damaged()) return;
  RestoreChecker restores(at_end.get(), &keys_, FurthestTimeline(*at_end).value(), &checkers_);
  for (int i = 0; i < kRandomRestores; ++i) Require(restores.CheckRandomRevision(draw_));
  // A delayed base snapshot can outlast the short retention, and then lacks its segments.
  const bool keeps_all = schedule_.retention == 0s;
  Require(restores.Verify(keeps_all ? backup::VerifyScope::kAll : backup::VerifyScope::kNewest));
}

void SimulatedBackup::Require(const Status& status) {
  if (!status.ok()) scheduler_.Fail(StrCat("backup: ", status.message()));
}

}  // namespace kvorum::sim
