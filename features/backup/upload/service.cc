#include "features/backup/upload/service.h"

#include <utility>

#include "proto/kvorum.pb.h"

namespace kvorum::backup {

Service::Service(LocalMember member, const std::function<std::unique_ptr<Random>()>& new_random)
    : member_(std::move(member)),
      history_(*member_.clock, member_.start, member_.start_term),
      progress_(*member_.clock, history_),
      timekeeper_(member_, history_, progress_),
      segments_(member_, history_, progress_, handover_, new_random()),
      bases_(member_, history_, progress_, timekeeper_, new_random()),
      clock_stage_(*member_.clock),
      segment_stage_(*member_.clock),
      base_stage_(*member_.clock) {
  clock_stage_.Add(timekeeper_);
  segment_stage_.Add(segments_);
  base_stage_.Add(bases_);
  base_stage_.Add(drills_);
}

BackupStatus Service::status() const {
  BackupStatus status = progress_.status();
  drills_.Describe(&status);
  return status;
}

void Service::CollectMetrics(metrics::Samples* samples) const {
  progress_.CollectMetrics(samples);
  drills_.CollectMetrics(samples);
  samples->AddGauge("kvorum_backup_timelines_differ",
                    "1 if a peer uses another timeline than this member, else 0.",
                    handover_.TimelinesDiffer() ? 1 : 0);
}

void Service::AddToReport(server::peer::Report* report) const {
  handover_.AddToReport(progress_.status().age, report);
}

void Service::OnPeerViewStep() {
  const Schedule& schedule = member_.target->schedule;
  const bool searches = progress_.timeline().name.empty();
  handover_.Hear(
      member_.poll_peers(searches ? schedule.segment_interval : schedule.check_interval));
}

void Service::Describe(kvorumpb::DescribeResponse* response) const {
  DescribeBackup(status(), response->mutable_backup());
}

void Service::Start() {
  clock_thread_.emplace(clock_stage_, "backup-clock");
  segment_thread_.emplace(segment_stage_, "backup-log");
  base_thread_.emplace(base_stage_, "backup-base");
}

void Service::Stop() {
  if (!segment_thread_) return;
  bases_.Stop();
  segments_.Finish(member_.clock->Now() + kStopTimeout);
  member_.target->store->Cancel();
  bases_.RunSoon();
  clock_thread_.reset();
  timekeeper_.Finish();
  segment_thread_.reset();
  base_thread_.reset();
}

}  // namespace kvorum::backup
