#pragma once
// EtcdServer is the only implementation of Server. It owns the pipeline stages, connects their
// inputs and outputs, and forwards each request to the owner of its subject.
//
// In etcd_server.cc, the constructor shows the wiring, Step shows how a test drives a member on one
// thread, and Stop shows the shutdown order. etcd_server_deps.cc lists the dependencies of each
// component, etcd_server_jobs.cc adds the background jobs, and etcd_server_calls.cc forwards the
// requests.

#include <atomic>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "server/apply/digest_recorder.h"
#include "server/apply/uber_applier.h"
#include "server/bootstrap/bootstrap.h"
#include "server/calls/directory_id_check.h"
#include "server/calls/lease_calls.h"
#include "server/calls/local_reads.h"
#include "server/calls/member_calls.h"
#include "server/calls/peer_service.h"
#include "server/calls/proposer.h"
#include "server/compaction/compactions.h"
#include "server/conditions.h"
#include "server/corruption/corruption_checks.h"
#include "server/etcdserver/store_exchange.h"
#include "server/extension/host.h"
#include "server/health/health_monitor.h"
#include "server/health/peer_url_check.h"
#include "server/health/peer_view.h"
#include "server/health/quarantine.h"
#include "server/jobs/lease_scheduler.h"
#include "server/jobs/publisher.h"
#include "server/server.h"
#include "server/space/disk_space.h"
#include "server/stages/apply_stage.h"
#include "server/stages/delayed_calls.h"
#include "server/stages/job_stage.h"
#include "server/stages/leader_transfers.h"
#include "server/stages/local_snapshot.h"
#include "server/stages/log_read_stage.h"
#include "server/stages/raft_loop.h"
#include "server/stages/timeout_reason.h"
#include "server/stages/wal_stage.h"
#include "server/state/replicated_state.h"
#include "server/versions/versioning.h"
#include "server/wait/read_index.h"
#include "server/wait/request_id.h"
#include "server/wait/wait_list.h"

namespace kvorum::server {

class EtcdServer final : public Server {
 public:
  // Like Server::Open, for callers that step the stages themselves.
  static StatusOr<std::unique_ptr<EtcdServer>> OpenStepped(const Config& config,
                                                           const Dependencies& deps);
  // If the stages are stepped and Stop() was not called, nothing is synced or flushed, as in a
  // crash. If Start() was called, the destructor calls Stop().
  ~EtcdServer() override;

  // Steps every stage once, as an alternative to Start(). Returns false if no stage had work. Time
  // advances only through `deps.clock`.
  bool Step();
  // The stages, in the order in which Step runs them. Extensions have none.
  enum StageId : size_t {
    kTimersStage,
    kRaftStage,
    kWalStage,
    kApplyStage,
    kWatchStage,
    kMaintenanceStage,
    kLogReadStage,
  };
  static constexpr size_t kStages = kLogReadStage + 1;
  // Steps only the stage with the StageId `id`.
  bool StepStage(size_t id) { return stage(id).Step(Wait::kNo); }
  // Returns the view through which features attach to this member; see server/extension/host.h.
  ExtensionHost host();
  // Reacts to the loss of a directory: the member raises the condition, leaves every quorum and
  // fails all writes with kStopped. It still serves reads and snapshots. WaitReady
  // returns false if the member was not ready yet.
  void Fence(Condition loss);
  // Reverses Fence once the directories are back. Otherwise returns a clause that says why this
  // member cannot continue. Blocks. REQUIRES: Stop() was not called.
  Status Unfence();
  // Returns true if a quorum of other members has just confirmed a leader, and holds the data of
  // this member, which was fenced at `lost_at`. Blocks. REQUIRES: Start() was called.
  bool OthersServe(TimePoint lost_at);
  // See VersionMonitor::DelayRaise.
  void DelayVersionRaise(Duration delay) { versions_.monitor().DelayRaise(delay); }
  // Starts serving peers. Start() calls this.
  void StartPeers() { peers_.Start(); }
  // Returns true once the member's attributes are applied. The non-blocking form of WaitReady.
  bool ready() const { return publisher_.ready(); }
  // Makes WaitReady return, so that a member without a quorum can be stopped.
  void CancelWaitReady() { publisher_.Stop(); }
  ReplicatedState& state() { return *state_; }
  Index applied() const { return apply_.applied(); }
  // For a caller on the thread that steps the raft loop.
  const raft::RawNode& raft_node() const { return raft_.node(); }

  void Start() override;
  bool WaitReady() override { return publisher_.WaitReady(); }
  void Stop() override;

  void Propose(std::unique_ptr<etcdserverpb::InternalRaftRequest> request, TimePoint deadline,
               ProposalWaiter* waiter) override;
  void Refuse(const etcdserverpb::InternalRaftRequest& request, Error malformed, TimePoint deadline,
              ProposalWaiter* waiter) override {
    proposer_.Refuse(request, malformed, deadline, waiter);
  }
  bool Abandon(ProposalWaiter* waiter) override { return wait_list_.Abandon(waiter); }
  void WaitCompacted(Waiter* waiter) override { compactions_.runner().Wait(waiter); }

  bool ReadIndexNow() override;
  void ReadIndex(TimePoint deadline, Waiter* waiter) override {
    JoinReadRound(deadline, waiter, ReadIndexQueue::Until::kApplied);
  }
  bool Abandon(Waiter* read_waiter) override;
  Error Range(const etcdserverpb::RangeRequest& request, RangeResult* result) override {
    return reads_.Range(request, result);
  }
  std::optional<Error> RangeInMemory(const etcdserverpb::RangeRequest& request,
                                     RangeResult* result) override {
    return reads_.RangeInMemory(request, result);
  }
  bool RefusesDiskReads() const override { return server::RefusesDiskReads(raft_.facts()); }
  Error RangeChunk(const etcdserverpb::RangeRequest& request, bool with_count,
                   RangeResult* result) override {
    return reads_.RangeChunk(request, with_count, result);
  }
  std::optional<mvcc::RangeSize> MeasureRange(const mvcc::KeyRange& range,
                                              const mvcc::RangeOptions& options,
                                              int64_t max_keys) override {
    return reads_.MeasureRange(range, options, max_keys);
  }
  Error ReadOnlyTxn(const etcdserverpb::TxnRequest& request,
                    etcdserverpb::TxnResponse* response) override {
    return reads_.ReadOnlyTxn(request, response);
  }
  std::optional<Error> ReadOnlyTxnInMemory(const etcdserverpb::TxnRequest& request,
                                           etcdserverpb::TxnResponse* response) override {
    return reads_.ReadOnlyTxnInMemory(request, response);
  }
  Error HashKv(Revision revision, etcdserverpb::HashKVResponse* response) override {
    return reads_.HashKv(revision, response);
  }
  Error Hash(etcdserverpb::HashResponse* response) override { return reads_.Hash(response); }
  bool RunOnReadPool(std::function<void()> work) override {
    return reads_.pool().Run(std::move(work));
  }
  bool RunOnShortReadPool(std::function<void()> work) override {
    return reads_.pool().RunShort(std::move(work));
  }
  bool RunLowPriority(std::function<void()> work) override {
    return reads_.pool().RunLowPriority(std::move(work));
  }

  std::unique_ptr<DatabaseExport> NewDatabaseExport() override;
  void Defragment(Waiter* waiter) override { compactions_.defragmenter().Wait(waiter); }
  bool AbandonDefragment(Waiter* waiter) override {
    return compactions_.defragmenter().Abandon(waiter);
  }

  void MoveLeader(MemberId target, TimePoint deadline, Waiter* waiter) override;
  bool AbandonMoveLeader(Waiter* waiter) override { return transfers_.Abandon(waiter); }

  mvcc::WatchableStore& watchable_store() override { return state_->watches(); }
  Error SheddingReason() const override { return server::SheddingReason(raft_.facts()); }
  LeaseId NewLeaseId() override { return request_ids_.NextLeaseId(); }
  void LeaseRenew(LeaseId id, TimePoint deadline, LeaseRenewWaiter* waiter) override;
  void LeaseTimeToLive(LeaseId id, bool with_keys, TimePoint deadline,
                       LeaseTimeToLiveWaiter* waiter) override;
  std::vector<LeaseId> Leases() override { return state_->lessor().Leases(); }
  std::vector<MemberInfo> Members() override { return state_->membership().Members(); }
  size_t member_count() const override { return state_->membership().member_count(); }
  void ChangeMember(const MemberChange& change, TimePoint deadline,
                    ProposalWaiter* waiter) override {
    members_.Change(change, deadline, waiter);
  }
  std::vector<etcdserverpb::AlarmMember> Alarms() override {
    return state_->alarms().Get(etcdserverpb::NONE);
  }
  const AuthStore& auth() const override { return state_->auth(); }
  const Lessor& lessor() const override { return state_->lessor(); }

  ServerStatus status() override;
  const Conditions& conditions() const override { return conditions_; }
  std::vector<Condition> ProbeDisks(Duration max_age) override {
    return health_.ProbeDisks(max_age);
  }
  MemberId member_id() const override { return identity_.member; }
  ClusterId cluster_id() const override { return identity_.cluster; }
  Term term() const override { return apply_.term(); }
  Revision revision() const override { return state_->store()->current_revision(); }
  bool has_leader() const override { return HasLeader(raft_.facts()); }
  Duration LeaderWait() const override { return raft_.LeaderWait(); }
  bool is_learner() const override { return state_->membership().IsLearner(identity_.member); }
  std::string cluster_version() const override { return state_->membership().cluster_version(); }
  const Config& config() const override { return config_; }
  void CollectMetrics(metrics::Samples* samples) override;

 private:
  // Adapts WatchableStore to the Stage interface.
  class WatchShell : public Stage {
   public:
    WatchShell(mvcc::WatchableStore& watches, const Clock& clock)
        : watches_(watches), clock_(clock) {}
    bool Step(Wait wait) override;
    void Wake() override { watches_.Wake(); }

   private:
    mvcc::WatchableStore& watches_;
    const Clock& clock_;
  };

  // Recovers or creates the data directory. Sets `*fresh` if no WAL existed.
  static StatusOr<std::unique_ptr<EtcdServer>> Recover(const Config& config,
                                                       const Dependencies& deps, bool* fresh);
  EtcdServer(const Config& config, const Dependencies& deps, Recovered recovered,
             std::unique_ptr<ReplicatedState> state, RaftLoop::Options raft);

  // These return the dependencies of one component each. They run during construction, so they
  // must not use a member that is declared after that component, except to take its address.
  ApplyStage::Options ApplyOptions();
  DiskSpace::Deps DiskSpaceDeps();
  PeerView::Deps PeerViewDeps();
  HealthMonitor::Deps HealthMonitorDeps();
  StoreExchange::Deps StoreExchangeDeps();
  Proposer::Deps ProposerDeps();
  LeaseCalls::Deps LeaseCallsDeps();
  MemberCalls::Deps MemberCallsDeps();
  PeerService::Deps PeerServiceDeps(std::vector<MemberInfo> remotes);
  LeaderTransfers::Deps LeaderTransfersDeps();
  Versioning::Deps VersioningDeps();
  LeaseScheduler::Deps LeaseSchedulerDeps();
  CorruptionChecks::Deps CorruptionChecksDeps();
  Compactions::Deps CompactionsDeps();

  TimeoutReason::Deps TimeoutDeps();
  RaftLoop::Output RaftOutput();
  WalStage::Output WalOutput();
  ApplyStage::Output ApplyOutput();
  Stage& stage(size_t id);
  void AddJobs();
  void CollectIdentity(metrics::Samples* samples);
  // Fails all pending requests with kStopped.
  void EndCalls();
  void OnTermStarted(Term term);
  // Replaces the current store with a snapshot from the leader; see StoreExchange.
  Status Install(const raft::Snapshot& snapshot);
  // Called when this member has been removed from the cluster.
  void OnRemoved();
  std::string OwnFault() const;
  peer::Report OwnReport();
  // Returns the voter that should follow this leader. Blocks. REQUIRES: Start() was called.
  std::optional<MemberId> FindSuccessor();
  // Returns true if a quorum of voters has not been connected continuously since `since`.
  bool QuorumMayHaveRestarted(TimePoint since) const;
  // Returns true if `other` has the same hash at this member's revision. Blocks.
  bool HasSameHistory(const MemberInfo& other);
  // Transfers leadership to another voter, if there is one. Blocks until the transfer finishes.
  void TransferLeadership();
  void JoinReadRound(TimePoint deadline, Waiter* waiter, ReadIndexQueue::Until until);

  // Constant after construction.
  const Config config_;
  const Dependencies deps_;
  const mvcc::StoreIdentity identity_;
  const Index recovered_commit_;
  Term last_term_led_{0};  // Used only by the apply stage.

  // These are thread-safe and shared by the stages.
  Conditions conditions_;
  const std::unique_ptr<ReplicatedState> state_;
  Extensions extensions_;
  RequestIdGenerator request_ids_;
  DigestRecorder digests_;
  WaitList wait_list_;
  ReadIndexQueue read_index_;

  // The stages, and the objects that they need.
  WalStage wal_;
  LogReadStage log_reads_;
  RaftLoop raft_;
  LocalSnapshots snapshots_;
  UberApplier applier_;
  Versioning versions_{VersioningDeps()};  // The apply stage reports to it.
  ApplyStage apply_;
  WatchShell watch_;
  JobStage timers_;
  JobStage maintenance_;

  // Request handlers and background jobs, which build on the stages.
  DiskSpace space_{DiskSpaceDeps()};
  PeerView peer_view_{PeerViewDeps()};
  PeerUrlCheck url_check_{config_, state_->membership(), deps_.peers, conditions_};
  HealthMonitor health_{HealthMonitorDeps()};
  Proposer proposer_;
  Publisher publisher_;
  DelayedCalls delayed_;
  LeaseCalls leases_;
  MemberCalls members_;
  Quarantine quarantine_;
  DirectoryIdCheck directory_ids_;
  PeerService peers_;
  LeaderTransfers transfers_;
  LeaseScheduler lease_scheduler_;
  CorruptionChecks corruption_;
  Compactions compactions_{CompactionsDeps()};
  StoreExchange exchange_;
  LocalReads reads_{state_->store()};

  std::atomic<bool> stopped_ = false;
  // In shutdown order. Empty if the stages are stepped.
  std::vector<std::pair<StageId, std::unique_ptr<StageThread>>> threads_;
};

}  // namespace kvorum::server
