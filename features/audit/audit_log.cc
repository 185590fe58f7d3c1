#include "features/audit/audit_log.h"

#include <absl/strings/str_join.h>

#include <algorithm>
#include <utility>

#include "base/strings.h"
#include "features/audit/destination.h"
#include "features/audit/key_filter.h"
#include "features/audit/search.h"
#include "features/audit/subject.h"
#include "server/apply/applier.h"

namespace kvorum::audit {
namespace {

constexpr size_t kQueueBytes = 64 << 20;
constexpr size_t kPendingBytes = 32 << 20;
// The queue and the pending proposals each get at most one part in this many of the memory limit.
constexpr int kMemoryParts = 32;
constexpr size_t kMaxDeniedOps = 16;
constexpr size_t kMaxDeniedKeyBytes = 256;
constexpr Duration kSearchTime = std::chrono::seconds(1);

// Returns true if the request changes nothing but the keys that it names.
bool IsKeyRequest(const etcdserverpb::InternalRaftRequest& request) {
  return request.has_put() || request.has_txn() || request.has_delete_range();
}

// Returns true if the request can make an audited change. In strict mode, it then has an intent.
bool MayChange(const Options& options, const etcdserverpb::InternalRaftRequest& request) {
  const auto is_write = [&options](const KeyOp& op) {
    return op.kind != KeyOp::Kind::kRead && IsAudited(options, op);
  };
  const std::optional<Subject> subject = SubjectOf(request);
  return subject && (!IsKeyRequest(request) || std::ranges::any_of(subject->ops, is_write));
}

void Truncate(Subject* subject) {
  bool truncated = subject->ops.size() > kMaxDeniedOps;
  if (truncated) subject->ops.resize(kMaxDeniedOps);
  for (KeyOp& op : subject->ops) {
    truncated |= std::max(op.key.size(), op.range_end.size()) > kMaxDeniedKeyBytes;
    op.key = op.key.substr(0, kMaxDeniedKeyBytes);
    op.range_end = op.range_end.substr(0, kMaxDeniedKeyBytes);
  }
  if (truncated) subject->fields += R"(,"keys_truncated":true)";
}

// Returns what the Raft entry says about a caller that was evicted.
std::shared_ptr<const server::Caller> CallerFromEntry(
    const etcdserverpb::InternalRaftRequest& request, std::string_view method) {
  auto caller = std::make_shared<server::Caller>();
  caller->user = request.header().username();
  caller->address = "unknown";
  caller->method = request.has_lease_revoke() ? "LeaseRevoke" : method;
  return caller;
}

Status CannotOpen(const Status& status) {
  return absl::FailedPreconditionError(StrCat("cannot open --audit-log: ", status.message()));
}

}  // namespace

// ---- Lifecycle ----------------------------------------------------------------------------------

AuditLog::AuditLog(const server::Config& config, Options options, Deps deps)
    : options_(std::move(options)),
      deps_(std::move(deps)),
      writer_(*deps_.env, *deps_.clock, options_, config.MemoryFor(kQueueBytes, kMemoryParts)),
      pending_(config.MemoryFor(kPendingBytes, kMemoryParts)),
      applied_revision_(deps_.revision()) {}

StatusOr<std::unique_ptr<AuditLog>> AuditLog::Open(const server::Config& config,
                                                   const Options& options, Deps deps) {
  const bool to_stream = AuditStreamOf(options.path).has_value();
  StatusOr<std::optional<StartupGap>> found = std::optional<StartupGap>();
  StatusOr<LastRun> last = LastRun();
  if (!to_stream) {
    last = FindLastRun(*deps.env, options.path, deps.member);
    found = FindStartupGap(*deps.env, options.path, deps.committed, deps.clock->WallNow());
  }
  if (!found.ok()) return CannotOpen(found.status());
  if (!last.ok()) return CannotOpen(last.status());
  Subject start;
  AppendNameField(&start.fields, "name", config.name);
  AppendNameField(&start.fields, "member", HexId(deps.member));
  AppendNameField(&start.fields, "cluster", HexId(deps.cluster));
  StrAppend(&start.fields, R"(,"strict":)", options.strict ? "true" : "false");
  AppendBytesField(&start.fields, "exclude_prefixes", absl::StrJoin(options.exclude_prefixes, ","));
  AppendBytesField(&start.fields, "read_prefixes", absl::StrJoin(options.read_prefixes, ","));
  std::unique_ptr<AuditLog> audit(new AuditLog(config, options, std::move(deps)));
  // The gap is written now, without its end, because the member may never catch up.
  audit->startup_gap_ = *found;
  if (*found) audit->writer_.AddGap((*found)->reason, (*found)->gap);
  if (last->other_member) {
    // After a restore, the logs of all other former members are missing too.
    const Revision end = std::max(*last->other_member, audit->applied_revision_);
    audit->writer_.AddGap("earlier member", {.from = WallTime(),
                                             .to = audit->deps_.clock->WallNow(),
                                             .first_revision = Revision(1),
                                             .last_revision = end});
  }
  audit->writer_.Append(audit->NewRecord("start", nullptr, 0, std::move(start)));
  audit->removed_members_ = last->removed_members.value_or(audit->deps_.removed_members());
  audit->RecordRemovals();
  const Status written = audit->writer_.WriteQueued(/*sync=*/true);
  if (!written.ok() && !to_stream && !absl::IsResourceExhausted(written))
    return CannotOpen(written);
  return audit;
}

// If a write fails here, the next start finds no stop record and records a gap.
void AuditLog::Close(Index committed) {
  if (!writer_.WriteQueued(/*sync=*/true).ok()) return;
  Subject stop{.fields = StrCat(R"(,"commit_index":)", committed.value(), R"(,"unresolved":)",
                                pending_.size(), R"(,"removed_members":)", removed_members_)};
  writer_.Append(NewRecord("stop", nullptr, 0, std::move(stop)));
  writer_.WriteQueued(/*sync=*/true).IgnoreError();
}

void AuditLog::OnCaughtUp() {
  if (!startup_gap_) return;
  Gap& gap = startup_gap_->gap;
  // After a restore, the revision can be lower than those in the log.
  gap.last_revision = std::max(deps_.revision(), gap.first_revision);
  writer_.AddGap(startup_gap_->reason, gap);
  startup_gap_.reset();
}

void AuditLog::RecordRemovals() {
  const size_t before = std::exchange(removed_members_, deps_.removed_members());
  if (removed_members_ > before) writer_.Append(NewRecord("removal", nullptr, 0, {}));
}

void AuditLog::OnSnapshot(Index, Term) {
  RecordRemovals();
  const Revision before = std::exchange(applied_revision_, deps_.revision());
  const std::optional<TimePoint> oldest = pending_.oldest();
  if (!oldest) return;
  const WallTime now = deps_.clock->WallNow();
  writer_.AddGap("snapshot", {.from = now - (deps_.clock->Now() - *oldest),
                              .to = now,
                              .first_revision = before,
                              .last_revision = applied_revision_});
}

// ---- Proposals ----------------------------------------------------------------------------------

Record AuditLog::NewRecord(std::string_view type, const server::Caller* caller, uint64_t id,
                           Subject subject) const {
  return {.type = type,
          .caller = caller,
          .request_id = id,
          .revision = deps_.revision(),
          .subject = std::move(subject)};
}

std::vector<KeyOp> AuditLog::SplitOffReads(Subject* subject) const {
  std::vector<KeyOp> reads;
  std::erase_if(subject->ops, [&](const KeyOp& op) {
    if (!IsAudited(options_, op)) return true;
    if (op.kind == KeyOp::Kind::kRead) reads.push_back(op);
    return op.kind == KeyOp::Kind::kRead;
  });
  return reads;
}

void AuditLog::OnPropose(const etcdserverpb::InternalRaftRequest& request,
                         const std::shared_ptr<const server::Caller>& caller, size_t bytes,
                         TimePoint deadline, Proceed proceed) {
  const uint64_t id = request.header().id();
  std::optional<Subject> subject = SubjectOf(request);
  const bool reads = subject && !SplitOffReads(&*subject).empty();
  const bool writes = subject && (!subject->ops.empty() || !IsKeyRequest(request));
  if (reads || writes) pending_.Add(id, caller, deps_.clock->Now());
  if (writes && options_.strict && caller != nullptr) {
    return ProposeAfterIntent(NewRecord("intent", caller.get(), id, *std::move(subject)), bytes,
                              deadline, std::move(proceed));
  }
  if (!proceed(server::Error::kOk)) pending_.Remove(id);
}

// The intent is recorded in both modes, because a member may never apply its own removal.
void AuditLog::OnPropose(const raftpb::ConfChange& change,
                         const std::shared_ptr<const server::Caller>& caller, TimePoint deadline,
                         Proceed proceed) {
  pending_.Add(change.id(), caller, deps_.clock->Now());
  const Record intent = NewRecord("intent", caller.get(), change.id(), SubjectOf(change));
  if (options_.strict && caller != nullptr) {
    return ProposeAfterIntent(intent, change.ByteSizeLong(), deadline, std::move(proceed));
  }
  writer_.Append(intent);
  if (!proceed(server::Error::kOk)) pending_.Remove(change.id());
}

void AuditLog::OnForward(const raftpb::ConfChange& change, const server::Caller* caller) {
  writer_.Append(NewRecord("intent", caller, 0, SubjectOf(change)));
}

void AuditLog::ProposeAfterIntent(const Record& intent, size_t bytes, TimePoint deadline,
                                  Proceed proceed) {
  const auto finish = [this, id = intent.request_id,
                       proceed = std::move(proceed)](server::Error error) {
    if (!proceed(error)) pending_.Remove(id);
  };
  const bool queued = writer_.AppendDurably(intent, bytes, [this, deadline, finish](bool durable) {
    finish(durable && deps_.clock->Now() < deadline ? server::Error::kOk
                                                    : server::Error::kNotRecorded);
  });
  if (!queued) finish(server::Error::kTooManyRequests);
}

void AuditLog::OnRequest(const etcdserverpb::InternalRaftRequest& request,
                         const server::ApplyResult& result) {
  applied_revision_ = deps_.revision();
  const uint64_t id = request.header().id();
  std::optional<PendingProposals::Taken> own = pending_.Take(id);
  if (!own) return;
  // The write that exceeds the quota takes effect, although its client receives an error.
  const bool executed = result.error == server::Error::kOk || result.raise_no_space;
  std::optional<Subject> subject = SubjectOf(request, executed ? &result : nullptr);
  if (!subject) return;
  if (own->evicted) own->caller = CallerFromEntry(request, subject->method);
  const server::Caller* const caller = own->caller.get();
  // A write with an old auth revision may be proposed again. If its RPC ends with that error
  // instead, RpcAuditor records the denial.
  const bool is_final = result.error != server::Error::kAuthOldRevision;
  for (const Denial& denial : kDenials) {
    if (denial.error != result.error || caller == nullptr || !is_final) continue;
    return RecordDenial(*caller, denial.result, *std::move(subject), id);
  }
  std::vector<KeyOp> reads = SplitOffReads(&*subject);
  if (executed && !reads.empty()) RecordRead(caller, {.ops = std::move(reads)});
  const bool changed =
      executed && !result.alarms_unchanged && (!subject->ops.empty() || !IsKeyRequest(request));
  if (!changed && !(options_.strict && caller != nullptr && MayChange(options_, request))) return;
  Record record = NewRecord(changed ? "change" : "unchanged", caller, id, *std::move(subject));
  record.result = !executed ? "failed" : (result.raise_no_space ? "over quota" : "ok");
  writer_.Append(record);
}

void AuditLog::OnConfChange(const raftpb::ConfChange& change, server::Error error) {
  RecordRemovals();
  const std::optional<PendingProposals::Taken> own = pending_.Take(change.id());
  if (!own) return;
  const bool changed = error == server::Error::kOk;
  Record record = NewRecord(changed ? "change" : "unchanged", own->caller.get(), change.id(),
                            SubjectOf(change));
  record.result = changed ? "ok" : "failed";
  writer_.Append(record);
}

// ---- Other requests -----------------------------------------------------------------------------

void AuditLog::RecordRead(const server::Caller* caller, Subject subject) {
  Record record = NewRecord("read", caller, 0, std::move(subject));
  record.result = "ok";
  writer_.Append(record, Writer::Priority::kLow);
}

void AuditLog::RecordDenial(const server::Caller& caller, std::string_view result, Subject subject,
                            uint64_t request_id) {
  caller.denial_recorded = true;
  Truncate(&subject);
  Record record = NewRecord("denied", &caller, request_id, std::move(subject));
  record.result = result;
  writer_.Append(record, Writer::Priority::kLow);
}

void AuditLog::RecordBackup(const server::Caller* caller, Revision revision) {
  writer_.Append({.type = "backup",
                  .caller = caller,
                  .revision = revision,
                  .result = "ok",
                  .subject = {.method = "BaseSnapshot"}});
}

Status AuditLog::Search(const kvorumpb::AuditSearchRequest& request,
                        kvorumpb::AuditSearchResponse* response) {
  const Clock& clock = *deps_.clock;
  response->set_enabled(true);
  Gaps unwritten;
  if (request.cursor().empty() && !AuditStreamOf(options_.path)) {
    unwritten = writer_.AwaitWritten(clock.Now() + kSearchTime);
  }
  const TimePoint deadline = clock.Now() + kSearchTime;
  const auto expired = [&] { return clock.Now() >= deadline; };
  return SearchLog(*deps_.env, options_, unwritten, request, expired, response);
}

}  // namespace kvorum::audit
