#pragma once
// Joiner brings a member that runs with --auto-join to the point where it has a WAL and may start
// Raft. It founds a cluster, joins one, or replaces the member's lost or damaged former self.
//
// In each step it surveys the peers (surveyor.h), decides (decision.h) and acts. Its progress is
// durable (directory.h), so a crash at any point is resumed. Meanwhile it reports its state to the
// peers (responder.h), and may restore a backup (restorer.h).
//
// The running member's side is in service.h, and the protocol in docs/design/auto-join.md.
//
// Threads: one thread calls the methods, which block on the disk and the network.

#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/clock.h"
#include "base/files/env.h"
#include "base/random.h"
#include "base/status.h"
#include "features/join/backup_source.h"
#include "features/join/newcomer/decision.h"
#include "features/join/newcomer/directory.h"
#include "features/join/newcomer/responder.h"
#include "features/join/newcomer/restorer.h"
#include "features/join/newcomer/surveyor.h"
#include "features/join/options.h"
#include "features/join/protocol/join_port.h"
#include "server/config.h"
#include "server/exit_on_corruption.h"
#include "server/peer/peers.h"

namespace kvorum::join {

// Optional functions that the process around the member provides.
struct Hooks {
  // Looks up the list of members in DNS. If it is not set, the list is --initial-cluster.
  std::function<StatusOr<std::string>()> discover;
  // Returns the IP addresses of a host name. If it is not set, a URL is dialed at only one of them.
  std::function<StatusOr<std::vector<std::string>>(const std::string& host)> resolve;
  // Called after each step that ends in waiting, with the reason as one line.
  std::function<void(const std::string& reason)> on_wait;
  // Called once, after on_wait, when a leader has accepted the member as a spare.
  std::function<void()> on_spare;
  // Returns the error with which the start would fail once the waiting has ended, if any.
  std::function<Status()> check_start = [] { return absl::OkStatus(); };
  // Called before the start fails because an operator has removed the member.
  std::function<void()> on_removed;
  // Consulted before the member founds a cluster. If it is null, a new cluster starts empty.
  BackupSource* backup = nullptr;
  // Returns a new request of `kvorumutl recover-from-backup`, or null.
  std::function<std::shared_ptr<server::LocalRequest>()> take_recovery;
  // Receives that request, unfinished, once the member has its files. Required with take_recovery.
  std::function<void(std::shared_ptr<server::LocalRequest>)> on_recovered;
};

// The result of joining, with which the member starts Raft.
struct Outcome {
  bool has_data = true;
  std::vector<server::MemberInfo> peers;  // The members to contact until the Raft log names them.
};

class Joiner {
 public:
  // All pointers must outlive the joiner.
  struct Deps {
    const server::Config* config = nullptr;
    Options options;
    Env* env = nullptr;
    Clock* clock = nullptr;
    Random* random = nullptr;
    JoinPort* port = nullptr;
    // Fetches the members from a peer that does not run with --auto-join.
    std::function<StatusOr<server::Peers::Cluster>(const std::string& url)> query_members;
    Hooks hooks;
  };
  explicit Joiner(Deps deps);

  // Reads the data directory. `damage` is not OK if opening it has just found damage. A member
  // with data has its outcome at once, without any use of the network.
  Status Begin(const Status& damage);
  // Runs one step, and returns the pause before the next. An error must end the process.
  // REQUIRES: Begin has succeeded, and there is no outcome yet.
  StatusOr<Duration> Step();
  const std::optional<Outcome>& outcome() const { return outcome_; }
  // Calls Begin, and then Step until there is an outcome.
  StatusOr<Outcome> Run(const Status& damage);

 private:
  Status LoadDirectory();
  Status LoadLog(const std::optional<Record>& record);
  Status BecomeEmpty(Record record);
  Status BecomeDamaged(const Record& record);
  void BecomeRemoved(const Record& record, const wal::Metadata& identity);
  void ReportUnusableFiles(const Record& record, const wal::Metadata& identity);
  State NewState(Phase phase) const;
  void BecomePrepared(const BlankLog& log);
  Status Save(const Record& record);
  Status SaveWithNewId(Record record, bool promotable);
  Status FinishReplacement();

  // Returns false if the ID has confirmed another list, and had to be replaced.
  StatusOr<bool> BindToList();
  StatusOr<Duration> Act(const Decision& decision);
  Status CreateLog(const server::ClusterPlan& plan, bool restores = false);
  void InheritReplacedMembers(ClusterId cluster);
  StatusOr<Duration> Discard();
  Status AbandonId(const std::string& evidence);
  Status HandleRemoval(const State& leader);
  Status CheckCanTakePlace();
  // Returns why this member's quota would stop the writes of the cluster, or an empty string.
  std::string CheckQuota(const std::string& leader_url);
  StatusOr<Duration> AskLeader(const Decision& decision);
  StatusOr<Duration> Wait(Reason reason, const std::string& detail);
  StatusOr<Duration> WaitAsSpare(const std::string& detail);
  Status GiveUpReplacement();

  Restorer::Deps RestorerDeps();
  StatusOr<Duration> AwaitOrigin();
  Status FoundAlone(const std::shared_ptr<server::LocalRequest>& request);

  const Deps deps_;
  const server::Config& config_;
  const Duration election_timeout_;
  Directory directory_;
  const std::shared_ptr<Responder> responder_;  // Shared with the port's handlers.
  Surveyor surveyor_;
  Record record_;
  bool record_is_deferred_ = false;  // True if `record_` has not been written yet.
  Status damage_;
  View view_;
  TimePoint began_;
  std::optional<Reason> logged_reason_;
  TimePoint next_log_;
  TimePoint reason_since_;
  std::string obstacle_;  // See Request.
  bool was_spare_ = false;
  Status start_error_;  // The last result of Hooks::check_start.
  TimePoint next_start_check_;
  server::peer::SpaceReport leader_space_;  // The last report, which is valid until the next field.
  TimePoint leader_space_expiry_;
  std::optional<Outcome> outcome_;

  bool has_restored_log_ = false;  // In kPrepared: BlankLog::restored.
  Restorer restorer_;
};

// Returns true for the error with which a start ends after RecordRemoval, if an operator has
// removed the member.
bool IsRemovalByOperator(const Status& status);

// Records that the cluster has removed the member, which has stopped. Its next start finds out
// whether it was replaced, and then joins again as a newcomer.
Status RecordRemoval(const server::Config& config, Env& env, Random& random, MemberId id,
                     const std::vector<server::MemberInfo>& members);

// Records that the running member has found damage, so that its next start replaces it.
Status RecordDamage(const server::Config& config, Env& env, Random& random,
                    server::DamageKind kind);

}  // namespace kvorum::join
