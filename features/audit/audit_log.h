#pragma once
// AuditLog records who changed what, as JSON lines in the file that --audit-log names
// (docs/audit.md). It only observes the replicated state. Without the flag it does not exist.
//
// Guarantees:
//   1. A change is recorded when it is applied, by the process that proposed it, whether or not its
//      client still waits. No other member records it, and neither does a replay of the WAL.
//   2. A change that this member proposed and did not record lies within a recorded gap.
//   3. In strict mode, a client's change reaches Raft only after its intent is durable. The
//      member's own proposals, such as lease expiry, never wait.
//   4. Only Open, Close, Search and the writer stage wait for the disk.
//
// All methods are thread-safe, unless their comment names a thread.

#include <functional>
#include <memory>
#include <optional>
#include <string_view>

#include "features/audit/options.h"
#include "features/audit/pending_proposals.h"
#include "features/audit/record.h"
#include "features/audit/startup_gap.h"
#include "features/audit/writer.h"
#include "server/config.h"
#include "server/extension/apply_observer.h"
#include "server/extension/proposal_gate.h"

namespace kvorumpb {
class AuditSearchRequest;
class AuditSearchResponse;
}  // namespace kvorumpb

namespace kvorum::audit {

class AuditLog final : public server::ApplyObserver, public server::ProposalGate {
 public:
  // The pointers must outlive the log.
  struct Deps {
    Env* env = nullptr;
    const Clock* clock = nullptr;
    MemberId member;
    ClusterId cluster;
    Index committed;                     // The commit index at startup.
    std::function<Revision()> revision;  // Returns the store's current revision.
    std::function<size_t()> removed_members = [] { return 0; };  // Returns their number.
  };

  // Records the start, and a gap if the last run left one. Fails if the file cannot be written,
  // unless the reason is a full disk. The reader of a stream cannot fail the start.
  static StatusOr<std::unique_ptr<AuditLog>> Open(const server::Config& config,
                                                  const Options& options, Deps deps);
  // Records a clean stop. REQUIRES: all stages have stopped, including the writer.
  void Close(Index committed);

  // In strict mode, an intent that is not durable by `deadline` has failed.
  void OnPropose(const etcdserverpb::InternalRaftRequest& request,
                 const std::shared_ptr<const server::Caller>& caller, size_t bytes,
                 TimePoint deadline, Proceed proceed) override;
  void OnPropose(const raftpb::ConfChange& change,
                 const std::shared_ptr<const server::Caller>& caller, TimePoint deadline,
                 Proceed proceed) override;
  // Records the client of a change that the leader will propose and record.
  void OnForward(const raftpb::ConfChange& change, const server::Caller* caller) override;

  void OnRequest(const etcdserverpb::InternalRaftRequest& request,
                 const server::ApplyResult& result) override;
  void OnConfChange(const raftpb::ConfChange& change, server::Error error) override;
  // A snapshot has replaced the store, and may contain proposals of this member.
  void OnSnapshot(Index index, Term term) override;
  void OnCaughtUp() override;

  // Records a permitted read. REQUIRES: IsAudited is true for each operation (key_filter.h).
  void RecordRead(const server::Caller* caller, Subject subject);
  // Records a denied request. Anybody can cause such a record, so its keys are truncated.
  void RecordDenial(const server::Caller& caller, std::string_view result, Subject subject,
                    uint64_t request_id = 0);
  // Records a copy of the database at `revision`. `caller` is null for the continuous backup.
  void RecordBackup(const server::Caller* caller, Revision revision);

  // See search.h. It includes the records that are still queued, and blocks for up to two seconds.
  Status Search(const kvorumpb::AuditSearchRequest& request,
                kvorumpb::AuditSearchResponse* response);

  const Options& options() const { return options_; }
  Writer& writer() { return writer_; }

 private:
  AuditLog(const server::Config& config, Options options, Deps deps);
  Record NewRecord(std::string_view type, const server::Caller* caller, uint64_t id,
                   Subject subject) const;
  void ProposeAfterIntent(const Record& intent, size_t bytes, TimePoint deadline, Proceed proceed);
  // Removes the operations that are not audited, and moves the reads to the result.
  std::vector<KeyOp> SplitOffReads(Subject* subject) const;
  // Records that members have been removed, if that is news. Their logs are no longer searched.
  void RecordRemovals();

  const Options options_;
  const Deps deps_;
  Writer writer_;
  PendingProposals pending_;

  // Accessed only by the apply stage.
  std::optional<StartupGap> startup_gap_;
  Revision applied_revision_;
  size_t removed_members_ = 0;
};

}  // namespace kvorum::audit
