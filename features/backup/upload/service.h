#pragma once
// Service is the continuous backup of a running member. It runs SegmentUploader, BaseUploader and
// Timekeeper on one thread each. DrillMonitor shares the thread of BaseUploader.
//
// The member never waits for it, except briefly at shutdown. The apply stage only updates the
// history, and the entries are read back from the WAL.

#include <functional>
#include <memory>
#include <optional>

#include "features/backup/upload/base_uploader.h"
#include "features/backup/upload/drill_monitor.h"
#include "features/backup/upload/segment_uploader.h"
#include "server/extension/apply_observer.h"
#include "server/extension/extension.h"

namespace kvorum::backup {

class Service final : public server::Extension, public server::ApplyObserver {
 public:
  // How long Stop waits for the upload of the last entries.
  static constexpr Duration kStopTimeout = std::chrono::seconds(3);

  Service(LocalMember member, const std::function<std::unique_ptr<Random>()>& new_random);

  void Start() override;
  // Uploads the last entries if the target responds in time, and cancels the target's store.
  void Stop() override;
  void CollectMetrics(metrics::Samples* samples) const override;
  void Describe(kvorumpb::DescribeResponse* response) const override;
  // The last uploaded entry is needed too, as the anchor of the next segment.
  Index FirstNeededEntry() const override { return progress_.timeline().end(); }
  void AddToReport(server::peer::Report* report) const override;
  void OnPeerViewStep() override;

  void OnBatch(Index index) override { history_.OnApplied(index, member_.revision()); }
  void OnTermChanged(Index index, Term term, bool leads) override {
    history_.OnTermChanged(index, term, leads);
  }
  // Makes a new leader take over the uploads at once.
  void OnElected() override { segments_.RunSoon(); }
  void OnSnapshot(Index index, Term term) override { history_.OnSnapshot(index, term); }

  BackupStatus status() const;

 private:
  const LocalMember member_;
  ApplyHistory history_;
  Progress progress_;
  Handover handover_;
  Timekeeper timekeeper_;
  SegmentUploader segments_;
  BaseUploader bases_;
  DrillMonitor drills_{
      *member_.target, *member_.clock, [this] { return progress_.timeline().name; },
      [this](const Status& status) { progress_.Report(Progress::Activity::kDrills, status); }};
  server::JobStage clock_stage_;
  server::JobStage segment_stage_;
  server::JobStage base_stage_;
  std::optional<server::StageThread> clock_thread_;
  std::optional<server::StageThread> segment_thread_;
  std::optional<server::StageThread> base_thread_;
};

}  // namespace kvorum::backup
