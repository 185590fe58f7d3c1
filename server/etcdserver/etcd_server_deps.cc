// The dependencies that the EtcdServer constructor passes to each component.

#include <chrono>
#include <functional>
#include <optional>
#include <utility>
#include <vector>

#include "server/datadir/data_paths.h"
#include "server/etcdserver/etcd_server.h"
#include "server/health/cpu_meter.h"

namespace kvorum::server {

// ---- Stages -------------------------------------------------------------------------------------

ApplyStage::Options EtcdServer::ApplyOptions() {
  return {.store = &state_->store(),
          .applier = &applier_,
          .membership = &state_->membership(),
          .snapshots = &snapshots_,
          .wait_list = &wait_list_,
          .read_index = &read_index_,
          .clock = deps_.clock,
          .expected_duration = config_.warning_apply_duration,
          .observers = &extensions_.observers(),
          .digests = &digests_,
          .older = &versions_.older_entries()};
}

DiskSpace::Deps EtcdServer::DiskSpaceDeps() {
  return {.config = &config_,
          .env = deps_.env,
          .clock = deps_.clock,
          .state = state_.get(),
          .raft = &raft_,
          .wal = &wal_,
          .apply = &apply_,
          .snapshots = &snapshots_,
          .extensions = &extensions_,
          .conditions = &conditions_};
}

PeerView::Deps EtcdServer::PeerViewDeps() {
  return {
      .self = identity_.member,
      .election_timeout = std::chrono::milliseconds(config_.election_timeout_ms),
      .clock = deps_.clock,
      .conditions = &conditions_,
      .source = deps_.peers,
      .members = [this] { return state_->membership().Members(); },
      .raft =
          [this] { return PeerView::RaftState{raft_.term(), raft_.leader(), raft_.committed()}; },
      .on_step = [this] { extensions_.OnPeerViewStep(); },
      .is_corrupt = [this](MemberId id) { return state_->alarms().Has(id, etcdserverpb::CORRUPT); },
      .rank = [this](const PeerFacts& voter) { return extensions_.RankSuccessor(voter); }};
}

HealthMonitor::Deps EtcdServer::HealthMonitorDeps() {
  const auto& cpu = static_cast<CpuMeter&>(timers_.Add(std::make_unique<CpuMeter>()));
  return {.config = &config_,
          .env = deps_.env,
          .clock = deps_.clock,
          .self = identity_.member,
          .conditions = &conditions_,
          .wal = &wal_.activity(),
          .peers = &peer_view_,
          .memory = deps_.memory,
          .store = &state_->store(),
          .ticks = [&cpu] { return cpu.total(); },
          .measure_space = [this] { space_.guard().RefreshAll(); }};
}

StoreExchange::Deps EtcdServer::StoreExchangeDeps() {
  return {.env = deps_.env,
          .clock = deps_.clock,
          .paths = DataPaths::Of(config_),
          .identity = identity_,
          .reserve_bytes = config_.log_bounds.segment_bytes,
          .state = state_.get(),
          .memory = deps_.memory,
          .on_store_released = [this] { compactions_.runner().RunSoon(); }};
}

// ---- Request handlers ---------------------------------------------------------------------------

Proposer::Deps EtcdServer::ProposerDeps() {
  return {.config = &config_,
          .self = identity_.member,
          .clock = deps_.clock,
          .quota = &applier_.quota(),
          .alarms = &state_->alarms(),
          .auth = &state_->auth(),
          .request_ids = &request_ids_,
          .wait_list = &wait_list_,
          .raft = &raft_,
          .apply = &apply_,
          .space_guard = &space_.guard(),
          .memory = deps_.memory,
          .extensions = &extensions_,
          .state = state_.get()};
}

LeaseCalls::Deps EtcdServer::LeaseCallsDeps() {
  return {.clock = deps_.clock,
          .lessor = &state_->lessor(),
          .raft = &raft_,
          .apply = &apply_,
          .proposer = &proposer_,
          .join_read_round = std::bind_front(&EtcdServer::JoinReadRound, this),
          .run_on_read_pool = std::bind_front(&EtcdServer::RunOnReadPool, this),
          .fast_keep_alive = config_.fast_lease_keep_alive,
          .election_timeout = std::chrono::milliseconds(config_.election_timeout_ms),
          .membership = &state_->membership(),
          .peers = deps_.peers,
          .delayed = &delayed_};
}

MemberCalls::Deps EtcdServer::MemberCallsDeps() {
  return {.config = &config_,
          .clock = deps_.clock,
          .membership = &state_->membership(),
          .request_ids = &request_ids_,
          .wait_list = &wait_list_,
          .raft = &raft_,
          .wait_read_index = [this](TimePoint deadline,
                                    Waiter* waiter) { ReadIndex(deadline, waiter); },
          .peers = deps_.peers,
          .extensions = &extensions_,
          .peer_view = &peer_view_,
          .url_check = &url_check_,
          .delayed = &delayed_};
}

PeerService::Deps EtcdServer::PeerServiceDeps(std::vector<MemberInfo> remotes) {
  return {.config = &config_,
          .env = deps_.env,
          .clock = deps_.clock,
          .paths = DataPaths::Of(config_),
          .identity = identity_,
          .state = state_.get(),
          .membership = &state_->membership(),
          .store = &state_->store(),
          .raft = &raft_,
          .peers = deps_.peers,
          .server = this,
          .leases = &leases_,
          .members = &members_,
          .transfers = &transfers_,
          .digests = &digests_,
          .conditions = &conditions_,
          .directories = &directory_ids_,
          .delayed = &delayed_,
          .remotes = std::move(remotes),
          .on_removed = [this] { OnRemoved(); },
          // The pending writes may still take effect, so their error must leave the outcome open.
          .on_removal_reported =
              [this] { wait_list_.Close(Error::kTimeout, WaitList::OwnRemoval::kYes); },
          .report = [this] { return OwnReport(); },
          .compaction_schedule = [this] { return compactions_.ReportSchedule(); },
          .on_snapshot_lacks_space = [this] { space_.wal_purger().OnSnapshotLacksSpace(); }};
}

LeaderTransfers::Deps EtcdServer::LeaderTransfersDeps() {
  return {.self = identity_.member,
          .clock = deps_.clock,
          .interval = std::chrono::milliseconds(config_.heartbeat_interval_ms),
          .leader = [this] { return raft_.leader(); },
          .is_voter =
              [this](MemberId id) {
                const std::optional<MemberInfo> member = state_->membership().Find(id);
                return member && !member->is_learner;
              },
          .transfer =
              [this](MemberId target) {
                extensions_.OnTransferRequested(target, raft_.term());
                raft_.Run([target](raft::RawNode& node) { node.TransferLeader(target); });
              }};
}

// ---- Background jobs ----------------------------------------------------------------------------

Versioning::Deps EtcdServer::VersioningDeps() {
  return {.config = &config_,
          .env = deps_.env,
          .clock = deps_.clock,
          .state = state_.get(),
          .has_peers = deps_.peers != nullptr,
          .members = {.membership = &state_->membership(),
                      .raft = &raft_,
                      .proposer = &proposer_,
                      .peers = &peer_view_},
          .wal = &wal_,
          .apply = &apply_,
          .snapshots = &snapshots_,
          .corruption = &corruption_,
          .conditions = &conditions_};
}

LeaseScheduler::Deps EtcdServer::LeaseSchedulerDeps() {
  return {.self = identity_.member,
          .lessor = &state_->lessor(),
          .raft = &raft_,
          .proposer = &proposer_};
}

CorruptionChecks::Deps EtcdServer::CorruptionChecksDeps() {
  return {.config = &config_,
          .clock = deps_.clock,
          .membership = &state_->membership(),
          .store = &state_->store(),
          .raft = &raft_,
          .proposer = &proposer_,
          .peers = deps_.peers,
          .server = this,
          .timers = &timers_,
          .maintenance = &maintenance_,
          .apply = &apply_,
          .digests = &digests_,
          .conditions = &conditions_,
          .quarantine = &quarantine_,
          .on_diverged = [this] { return versions_.older_cluster_check().OnHashMismatch(); }};
}

Compactions::Deps EtcdServer::CompactionsDeps() {
  return {.config = &config_,
          .env = deps_.env,
          .clock = deps_.clock,
          .cluster = identity_.cluster,
          .state = state_.get(),
          .raft = &raft_,
          .apply = &apply_,
          .proposer = &proposer_,
          .peers = deps_.peers,
          .space = &space_,
          .ready = [this] { return ready(); },
          .may_finish = [this](Revision at) { return versions_.snap_db().MayFinishCompaction(at); },
          .on_defragmented = [this] { versions_.snap_db().OnDefragmented(); }};
}

}  // namespace kvorum::server
