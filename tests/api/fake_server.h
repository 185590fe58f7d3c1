#pragma once
// A server::Server without a WAL or a disk, for tests of the front end. It has a map of keys,
// returns the results that a test configures, and can hold requests until the test releases them.
//
// The front end calls the Server methods. The test calls the setters, before or between requests.
// Waiters are resumed inline, or in one batch by Release on the test's thread.

#include <absl/synchronization/mutex.h>

#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/threads/worker_pool.h"
#include "server/auth/auth_store.h"
#include "server/auth/simple_tokens.h"
#include "server/conditions.h"
#include "server/lease/lessor.h"
#include "server/server.h"
#include "tests/api/fake_watchable_store.h"

namespace kvorum::api {

class FakeServer final : public server::Server {
 public:
  FakeServer();

  // -- Test controls --
  std::atomic<server::Error> propose_error{server::Error::kOk};
  std::atomic<server::Error> read_error{server::Error::kOk};
  std::atomic<server::Error> change_error{server::Error::kOk};
  std::atomic<server::Error> renew_error{server::Error::kOk};
  server::Conditions faults;
  // A test write stays pending for this many calls of ProbeDisks, and then counts as stalled.
  std::atomic<int> polls_until_stall{0};
  std::atomic<bool> leader{true};
  std::atomic<Duration> leader_wait{Duration::zero()};
  std::atomic<bool> stalled{false};  // The member sheds its clients and refuses uncached reads.
  std::atomic<server::Error> shedding{server::Error::kOk};  // Applies unless it is stalled.
  std::atomic<bool> learner{false};
  std::atomic<bool> version_known{true};
  std::atomic<bool> read_index_now{true};
  std::atomic<bool> wants_pool{false};
  std::atomic<bool> pool_full{false};
  // Runs whenever a request enters the queue of a read pool. May be null.
  std::function<void()> on_pool_wait;
  // Runs before each proposal is applied. May be null.
  std::function<void()> on_propose;
  // After this many range reads, reads at an explicit revision fail as compacted. 0 disables this.
  std::atomic<int> compacted_after{0};
  // The number of previous key-values in the response to a delete.
  std::atomic<int> deleted_prev_kvs{0};
  // Malformed requests get kNoSpace instead of their own error; others get propose_error.
  std::atomic<bool> no_space{false};
  // If true, proposals, read index requests and compaction waits are held until Release.
  std::atomic<bool> hold{false};
  // The snapshot file consists of `database_bytes` times 'd'. Its size is computed in
  // `database_plan_steps` steps, and reads beyond `readable_bytes` fail. The counter that follows
  // totals the bytes read by all exports.
  std::atomic<uint64_t> database_bytes{0};
  std::atomic<int> database_plan_steps{1};
  std::atomic<uint64_t> readable_bytes{UINT64_MAX};
  std::atomic<uint64_t> database_read_bytes{0};
  // Blocks until `count` exports exist.
  void AwaitExports(int count);
  server::Config settings;
  std::vector<server::MemberInfo> members;
  std::vector<etcdserverpb::AlarmMember> alarms;
  FakeWatchableStore watches;
  server::AuthStore users{
      std::make_unique<server::SimpleTokens>(std::chrono::minutes(5), &SystemClock())};
  server::Lessor leases{&SystemClock(), {}};
  std::string downgrade_target;
  // If set, it receives the renewals and must resume their waiters.
  std::function<void(LeaseId, server::LeaseRenewWaiter*)> on_renew;

  // These block until `count` requests are held, or at most `count`, respectively.
  void AwaitHeld(size_t count);
  void AwaitHeldAtMost(size_t count);
  // Resumes all held calls with `error`, in one batch.
  void Release(server::Error error = server::Error::kOk);
  // The proposals seen so far, in order.
  std::vector<etcdserverpb::InternalRaftRequest> proposals();
  // Returns the range reads so far. Each chunk of a large range read is listed separately.
  std::vector<etcdserverpb::RangeRequest> ranges();
  int64_t pool_runs() const { return pool_runs_; }

  // -- server::Server --
  void Start() override {}
  bool WaitReady() override { return true; }
  void Stop() override { Release(server::Error::kStopped); }
  void Propose(std::unique_ptr<etcdserverpb::InternalRaftRequest> request, TimePoint deadline,
               server::ProposalWaiter* waiter) override;
  void Refuse(const etcdserverpb::InternalRaftRequest&, server::Error malformed, TimePoint,
              server::ProposalWaiter* waiter) override {
    waiter->error = no_space ? server::Error::kNoSpace : malformed;
    HoldOrResume(waiter);
  }
  bool Abandon(server::ProposalWaiter*) override { return false; }
  void WaitCompacted(server::Waiter* waiter) override { HoldOrResume(waiter); }
  bool ReadIndexNow() override { return read_index_now; }
  void ReadIndex(TimePoint deadline, server::Waiter* waiter) override;
  bool Abandon(server::Waiter* waiter) override;
  server::Error Range(const etcdserverpb::RangeRequest& request,
                      server::RangeResult* result) override;
  std::optional<server::Error> RangeInMemory(const etcdserverpb::RangeRequest& request,
                                             server::RangeResult* result) override;
  server::Error RangeChunk(const etcdserverpb::RangeRequest& request, bool with_count,
                           server::RangeResult* result) override;
  std::optional<mvcc::RangeSize> MeasureRange(const mvcc::KeyRange& range,
                                              const mvcc::RangeOptions& options,
                                              int64_t max_keys) override;
  server::Error ReadOnlyTxn(const etcdserverpb::TxnRequest& request,
                            etcdserverpb::TxnResponse* response) override;
  std::optional<server::Error> ReadOnlyTxnInMemory(const etcdserverpb::TxnRequest& request,
                                                   etcdserverpb::TxnResponse* response) override;
  server::Error HashKv(Revision revision, etcdserverpb::HashKVResponse* response) override;
  server::Error Hash(etcdserverpb::HashResponse* response) override;
  std::unique_ptr<server::DatabaseExport> NewDatabaseExport() override;
  void Defragment(server::Waiter* waiter) override { HoldOrResume(waiter); }
  bool AbandonDefragment(server::Waiter* waiter) override { return Abandon(waiter); }
  // Accepts only member 7, which is this member, as the target.
  void MoveLeader(MemberId target, TimePoint deadline, server::Waiter* waiter) override;
  bool AbandonMoveLeader(server::Waiter* waiter) override { return Abandon(waiter); }
  bool RunOnReadPool(std::function<void()> work) override;
  bool RunOnShortReadPool(std::function<void()> work) override;
  bool RunLowPriority(std::function<void()> work) override {
    return RunOnReadPool(std::move(work));
  }
  mvcc::WatchableStore& watchable_store() override { return watches; }
  LeaseId NewLeaseId() override { return LeaseId(4711); }
  void LeaseRenew(LeaseId id, TimePoint deadline, server::LeaseRenewWaiter* waiter) override;
  void LeaseTimeToLive(LeaseId id, bool with_keys, TimePoint deadline,
                       server::LeaseTimeToLiveWaiter* waiter) override;
  std::vector<LeaseId> Leases() override { return {LeaseId(1), LeaseId(2)}; }
  std::vector<server::MemberInfo> Members() override { return members; }
  size_t member_count() const override { return members.size(); }
  void ChangeMember(const server::MemberChange& change, TimePoint deadline,
                    server::ProposalWaiter* waiter) override;
  std::vector<etcdserverpb::AlarmMember> Alarms() override { return alarms; }
  const server::AuthStore& auth() const override { return users; }
  const server::Lessor& lessor() const override { return leases; }
  server::ServerStatus status() override;
  const server::Conditions& conditions() const override { return faults; }
  std::vector<server::Condition> ProbeDisks(Duration max_age) override;
  MemberId member_id() const override { return MemberId(7); }
  ClusterId cluster_id() const override { return ClusterId(9); }
  Term term() const override { return Term(3); }
  Revision revision() const override { return Revision(revision_.load()); }
  bool RefusesDiskReads() const override { return stalled; }
  server::Error SheddingReason() const override {
    return stalled ? server::Error::kDiskStalled : shedding.load();
  }
  bool has_leader() const override { return leader; }
  Duration LeaderWait() const override { return leader_wait; }
  bool is_learner() const override { return learner; }
  std::string cluster_version() const override { return version_known ? "3.7.0" : ""; }
  const server::Config& config() const override { return settings; }
  void CollectMetrics(metrics::Samples* samples) override {
    samples->AddGauge("etcd_server_has_leader", "Of the fake.", leader ? 1 : 0);
  }

 private:
  class FakeDatabase;

  void HoldOrResume(server::Waiter* waiter);
  server::ApplyResponse Apply(const etcdserverpb::InternalRaftRequest& request);
  etcdserverpb::PutResponse ApplyPut(const etcdserverpb::PutRequest& put);

  std::atomic<int64_t> revision_{1};
  std::atomic<int64_t> pool_runs_{0};
  absl::Mutex mutex_;
  int exports_ = 0;
  std::map<std::string, mvccpb::KeyValue> keys_;
  std::vector<etcdserverpb::RangeRequest> ranges_;
  std::vector<server::Waiter*> held_;
  std::vector<etcdserverpb::InternalRaftRequest> proposals_;
  WorkerPool pool_;
  WorkerPool short_pool_;
};

}  // namespace kvorum::api
