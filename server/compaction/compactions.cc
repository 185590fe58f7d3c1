#include "server/compaction/compactions.h"

#include <utility>

#include "base/check.h"
#include "server/datadir/core_files.h"

namespace kvorum::server {

Compactions::Compactions(Deps deps)
    : deps_(std::move(deps)),
      runner_(*deps_.config, *deps_.state, *deps_.clock, *deps_.apply, deps_.space->guard(),
              deps_.may_finish),
      defragmenter_({.store = &deps_.state->store(),
                     .compactor = &runner_.compactor(),
                     .clock = deps_.clock,
                     .path = DataPaths::Of(*deps_.config).member,
                     .request_commit = [this] { deps_.apply->RequestCommit(); },
                     .on_finished = deps_.on_defragmented}) {}

void Compactions::AddAutoCompaction(JobStage& timers, JobStage& maintenance) {
  const Config& config = *deps_.config;
  const auto retention =
      ParseCompactionRetention(config.auto_compaction_mode, config.auto_compaction_retention);
  CHECK(retention.ok()) << retention.status();
  const auto times = std::make_shared<RevisionTimes>(*deps_.clock, retention->period);
  auto_compactor_ = AutoCompactor::New(
      *retention, {.revision = [this] { return deps_.state->store()->current_revision(); },
                   .leads = [this] { return deps_.raft->is_leader() && deps_.ready(); },
                   .compact =
                       [this](Revision revision, OnDone done) {
                         etcdserverpb::InternalRaftRequest request;
                         request.mutable_compaction()->set_revision(revision.value());
                         deps_.proposer->ProposeInternal(std::move(request), std::move(done));
                       },
                   .times = times});
  if (auto_compactor_ == nullptr) return;
  timers.Add(*auto_compactor_);
  if (retention->mode != CompactionMode::kPeriodic) return;
  schedule_ = std::make_unique<ScheduleKeeper>(
      ScheduleKeeper::Deps{.clock = deps_.clock,
                           .cluster = deps_.cluster,
                           .state = deps_.state,
                           .raft = deps_.raft,
                           .peers = deps_.peers,
                           .times = times,
                           .ready = deps_.ready,
                           .applied = [this] { return deps_.apply->applied(); },
                           .lacks_space = [this] { return !deps_.space->Shortage().empty(); }},
      StateFile(*deps_.env, DataPaths::Of(config).member, kCompactionFile));
  maintenance.Add(*schedule_);
}

void Compactions::AddJobs(JobStage& maintenance) {
  maintenance.Add(runner_);
  maintenance.Add(defragmenter_);
  const uint64_t threshold_bytes = deps_.config->bootstrap_defrag_threshold_bytes;
  if (threshold_bytes > 0) defragmenter_.WantAtStart(threshold_bytes);
}

void Compactions::Close() {
  runner_.Close(Error::kStopped);
  defragmenter_.Close(Error::kStopped);
}

void Compactions::Reopen() {
  runner_.Reopen();
  runner_.RunSoon();
  defragmenter_.Reopen();
  defragmenter_.RunSoon();
}

void Compactions::SaveSchedule() {
  if (schedule_ != nullptr) schedule_->Finish();
}

}  // namespace kvorum::server
