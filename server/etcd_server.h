#pragma once
// EtcdServer: the one implementation of Server. It owns the stages, connects their inputs and
// outputs, and answers what needs no stage. Read the constructor for the wiring, Step for how a
// test drives a whole member on one thread, Stop for the order of the end (etcd_server.cc);
// etcd_server_jobs.cc has what it does by itself, etcd_server_calls.cc what it answers.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "server/apply/uber_applier.h"
#include "server/bootstrap/bootstrap.h"
#include "server/bootstrap/replicated_state.h"
#include "server/calls/lease_calls.h"
#include "server/calls/member_calls.h"
#include "server/calls/peer_service.h"
#include "server/calls/proposer.h"
#include "server/corruption/corruption_checks.h"
#include "server/jobs/compaction_runner.h"
#include "server/jobs/defragmenter.h"
#include "server/jobs/downgrade_files.h"
#include "server/jobs/lease_scheduler.h"
#include "server/jobs/publisher.h"
#include "server/jobs/version_monitor.h"
#include "server/server.h"
#include "server/stages/apply_stage.h"
#include "server/stages/delayed_calls.h"
#include "server/stages/disk_room.h"
#include "server/stages/job_stage.h"
#include "server/stages/leader_transfers.h"
#include "server/stages/local_snapshot.h"
#include "server/stages/log_read_stage.h"
#include "server/stages/raft_loop.h"
#include "server/stages/read_pool.h"
#include "server/stages/timeout_reason.h"
#include "server/stages/wal_stage.h"
#include "server/store_exchange.h"
#include "server/wait/read_index.h"
#include "server/wait/request_id.h"
#include "server/wait/wait_list.h"

namespace kvorum::server {

class EtcdServer final : public Server {
 public:
  // As Server::Open, for those who step the stages themselves.
  static StatusOr<std::unique_ptr<EtcdServer>> OpenStepped(const Config& config,
                                                           const Dependencies& deps);
  // Without Stop() this is what a crash leaves behind: nothing is synced or flushed.
  ~EtcdServer() override;

  // Instead of Start(): steps every stage once; false if none had anything to do. Time passes on
  // `deps.clock` only.
  bool Step();
  // One of them, by number.
  static constexpr size_t kStages = 7;
  static constexpr size_t kWalStage = 2;
  bool StepStage(size_t stage);
  // Lets the other members in; part of Start().
  void StartPeers() { peers_.Start(); }
  // Whether the member's attributes are applied; WaitReady without waiting.
  bool ready() const { return publisher_.ready(); }
  ReplicatedState& state() { return *state_; }

  void Start() override;
  bool WaitReady() override { return publisher_.WaitReady(); }
  void Stop() override;

  void Propose(std::unique_ptr<etcdserverpb::InternalRaftRequest> request, TimePoint deadline,
               ProposalWaiter* waiter) override;
  void Refuse(const etcdserverpb::InternalRaftRequest& request, Error malformed, TimePoint deadline,
              ProposalWaiter* waiter) override;
  bool Abandon(ProposalWaiter* waiter) override { return wait_list_.Abandon(waiter); }
  void WaitCompacted(Waiter* waiter) override { compactions_.Wait(waiter); }

  bool ReadIndexNow() override;
  void ReadIndex(TimePoint deadline, Waiter* waiter) override;
  bool Abandon(Waiter* read_waiter) override;
  Error Range(const etcdserverpb::RangeRequest& request, RangeResult* result) override;
  std::optional<Error> RangeInMemory(const etcdserverpb::RangeRequest& request,
                                     RangeResult* result) override;
  Error RangePiece(const etcdserverpb::RangeRequest& request, bool with_count,
                   RangeResult* result) override;
  std::optional<mvcc::RangeSize> MeasureRange(const mvcc::KeyRange& range,
                                              const mvcc::RangeOptions& options,
                                              int64_t max_keys) override;
  Error ReadOnlyTxn(const etcdserverpb::TxnRequest& request,
                    etcdserverpb::TxnResponse* response) override;
  std::optional<Error> ReadOnlyTxnInMemory(const etcdserverpb::TxnRequest& request,
                                           etcdserverpb::TxnResponse* response) override;
  Error HashKv(Revision revision, etcdserverpb::HashKVResponse* response) override;
  Error Hash(etcdserverpb::HashResponse* response) override;
  bool RunOnReadPool(std::function<void()> work) override {
    return read_pool_.Run(std::move(work));
  }
  bool RunOnShortReadPool(std::function<void()> work) override {
    return read_pool_.RunShort(std::move(work));
  }
  bool RunYielding(std::function<void()> work) override {
    return read_pool_.RunYielding(std::move(work));
  }

  std::unique_ptr<DatabaseExport> NewDatabaseExport() override;
  void Defragment(Waiter* waiter) override { defragmenter_.Wait(waiter); }
  bool AbandonDefragment(Waiter* waiter) override { return defragmenter_.Abandon(waiter); }

  void MoveLeader(MemberId target, TimePoint deadline, Waiter* waiter) override {
    transfers_.Begin(target, deadline, waiter);
  }
  bool AbandonMoveLeader(Waiter* waiter) override { return transfers_.Abandon(waiter); }

  mvcc::WatchableStore& watchable_store() override { return state_->watches(); }
  LeaseId NewLeaseId() override { return request_ids_.NextLeaseId(); }
  void LeaseRenew(LeaseId id, TimePoint deadline, LeaseRenewWaiter* waiter) override;
  void LeaseTimeToLive(LeaseId id, bool with_keys, TimePoint deadline,
                       LeaseTimeToLiveWaiter* waiter) override;
  std::vector<LeaseId> Leases() override { return state_->lessor().Leases(); }
  std::vector<MemberInfo> Members() override { return state_->membership().Members(); }
  void ChangeMember(const MemberChange& change, TimePoint deadline,
                    ProposalWaiter* waiter) override {
    members_.Change(change, deadline, waiter);
  }
  std::vector<etcdserverpb::AlarmMember> Alarms() override;
  const AuthStore& auth() const override { return state_->auth(); }
  const Lessor& lessor() const override { return state_->lessor(); }

  ServerStatus status() override;
  MemberId member_id() const override { return identity_.member; }
  ClusterId cluster_id() const override { return identity_.cluster; }
  Term term() const override { return apply_.term(); }
  Revision revision() const override { return state_->store()->current_revision(); }
  bool has_leader() const override { return raft_.leader() != raft::kNone; }
  bool is_learner() const override { return state_->membership().IsLearner(identity_.member); }
  std::string cluster_version() const override { return state_->membership().cluster_version(); }
  const Config& config() const override { return config_; }
  void CollectMetrics(metrics::Samples* samples) override;

 private:
  // The watch stage in the form of the others.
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

  // `fresh`: there was no log before.
  static StatusOr<std::unique_ptr<EtcdServer>> Recover(const Config& config,
                                                       const Dependencies& deps, bool* fresh);
  EtcdServer(const Config& config, const Dependencies& deps, Recovered recovered,
             std::unique_ptr<ReplicatedState> state, RaftLoop::Options raft);

  TimeoutReason::Parts TimeoutParts();
  RaftLoop::Output RaftOutput();
  WalStage::Output WalOutput();
  ApplyStage::Output ApplyOutput();
  void AddJobs();
  void CollectIdentity(metrics::Samples* samples);
  void AddAutoCompaction();
  // Tells everybody who waits that the server stops.
  void EndCalls();
  void OnTermStarted(Term term);
  // Puts the store of a snapshot from the leader in the place of the present one; see
  // StoreExchange.
  Status Install(const raft::Snapshot& snapshot);
  // This member was removed from the cluster.
  void OnRemoved();
  std::optional<MemberId> LongestConnectedVoter() const;
  // Of --snap-db-on-stop.
  void LeaveEtcdDatabase();
  // Hands the leadership over, if there is another voter to take it; blocks until it has.
  void TransferLeadership();
  // A member of several does not wait a whole election timeout when it starts. `until`: the end of
  // its start, not set at first.
  TimePoint AdvanceTicks(TimePoint now, TimePoint* until);
  TimePoint PurgeFiles(TimePoint now);
  TimePoint FlushStore(TimePoint now);
  void JoinReadRound(TimePoint deadline, Waiter* waiter, ReadIndexQueue::Until until);
  // A fault of the disk met by one read: the store is not to be trusted any more, or the read
  // failed.
  Error OnReadFault(const Status& status);

  // Constant after construction.
  const Config config_;
  const Dependencies deps_;
  const mvcc::StoreIdentity identity_;

  // Synchronise themselves; the stages refer to them.
  const std::unique_ptr<ReplicatedState> state_;
  RequestIdGenerator request_ids_;
  WaitList wait_list_;
  ReadIndexQueue read_index_;

  // Stages, and what they alone use.
  WalStage wal_;
  LogReadStage log_reads_;
  RaftLoop raft_;
  LocalSnapshots snapshots_;
  UberApplier applier_;
  ApplyStage apply_;
  WatchShell watch_;
  JobStage timers_;
  JobStage maintenance_;

  // Calls on top of them, and jobs.
  DiskRoom room_;
  Job* flush_job_ = nullptr;  // FlushStore; maintenance has it
  Proposer proposer_;
  Publisher publisher_;
  VersionMonitor versions_;
  DowngradeFiles downgrade_files_;
  DelayedCalls delayed_;
  LeaseCalls leases_;
  MemberCalls members_;
  PeerService peers_;
  LeaderTransfers transfers_;
  LeaseScheduler lease_scheduler_;
  CorruptionChecks corruption_;
  CompactionRunner compactions_;
  Defragmenter defragmenter_;
  StoreExchange exchange_;
  ReadPool read_pool_;

  std::atomic<bool> stopped_ = false;
  std::vector<std::unique_ptr<StageThread>> threads_;  // in the order of Stop; none if stepped
};

}  // namespace kvorum::server
