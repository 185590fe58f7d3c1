#include "features/backup/restore/replica.h"

#include <algorithm>
#include <limits>
#include <optional>
#include <utility>

#include "base/check.h"
#include "base/random.h"
#include "base/strings.h"
#include "base/threads/notification.h"
#include "features/backup/format/envelope.h"
#include "features/backup/restore/reporting.h"
#include "mvcc/boltfile/import.h"
#include "server/apply/legacy_request.h"
#include "server/version.h"

namespace kvorum::backup {
namespace {

constexpr uint64_t kReplicaBatchBytes = 1 << 20;
constexpr int64_t kUnlimitedQuota = -1;
constexpr Duration kBusyFilesPause = std::chrono::milliseconds(5);

std::string ReplicaDir(const RestoreRequest& request) {
  return JoinPath(request.work_dir, "replica");
}

// Downloads `object` and builds store-0 from it. Returns its position in the Raft log.
StatusOr<mvcc::CommitPosition> ImportBase(const RestoreRequest& request, const std::string& object,
                                          const mvcc::StoreDirOptions& store) {
  const std::string path = JoinPath(store.member_dir, "base.zst");
  ASSIGN_OR_RETURN(const auto reader, EnvelopeReader::Open(*request.store, *request.keys, object));
  ASSIGN_OR_RETURN(auto spool, request.env->Open(path, OpenMode::kCreateNew));
  const auto report = [&request](uint64_t bytes) {
    return ReportProgress(request, {.phase = RestoreProgress::Phase::kDownload, .done = bytes});
  };
  ASSIGN_OR_RETURN(const auto file, reader->Download(std::move(spool), report));
  const auto report_import = [&request](uint64_t bytes) {
    return ReportProgress(request, {.phase = RestoreProgress::Phase::kImport, .done = bytes});
  };
  RETURN_IF_ERROR(report_import(0));
  const auto imported =
      mvcc::boltfile::ImportDatabase({.database = path,
                                      .store = store,
                                      .omit_index = !request.backend_output.empty(),
                                      .on_progress = report_import},
                                     *file);
  const Status status = WithContext(imported.status(), StrCat("cannot load ", object));
  if (absl::IsFailedPrecondition(status)) return absl::DataLossError(status.message());
  RETURN_IF_ERROR(status);
  RETURN_IF_ERROR(request.env->RemoveFile(path));
  return imported->position;
}

StatusOr<std::unique_ptr<server::ReplicatedState>> OpenBaseState(
    const RestoreRequest& request, const mvcc::StoreDirOptions& store) {
  server::Config config;
  config.memory_limit_bytes = request.memory_limit_bytes;
  config.auth_token_ttl = Duration(1);  // Nobody uses the tokens of replayed logins.
  // Replica::Apply enforces the recorded settings, so the state gets the loosest possible ones.
  config.election_timeout_ms = config.heartbeat_interval_ms;
  config.max_learners = std::numeric_limits<int64_t>::max();
  RETURN_IF_ERROR(mvcc::PublishStoreDir(*store.env, store.member_dir, 0));
  ASSIGN_OR_RETURN(auto backend, mvcc::OpenStoreDir(store));
  auto membership = std::make_unique<server::Membership>(MemberId(), config.max_learners);
  RETURN_IF_ERROR(membership->Load(*backend));
  return server::ReplicatedState::Open(std::move(backend), std::move(membership), config,
                                       *request.clock, NewSeededRandom(0));
}

Status CheckRequestApplies(std::string_view data) {
  etcdserverpb::InternalRaftRequest request;
  if (std::optional<etcdserverpb::InternalRaftRequest> legacy = server::ParseLegacyRequest(data)) {
    request = *std::move(legacy);
  } else if (!server::ParseLeniently(data, &request)) {
    return absl::FailedPreconditionError("its request cannot be parsed");
  }
  if (request.id() == 0 && !request.has_header()) {
    return absl::FailedPreconditionError("its request has no header");
  }
  if (server::KindOf(request) == server::RequestKind::kNone) {
    return absl::FailedPreconditionError("its request type is unknown; use a newer release");
  }
  if (request.has_cluster_version_set() &&
      server::ParseMinorVersion(request.cluster_version_set().ver()) >
          server::ParseMinorVersion(server::kServerVersion)) {
    return absl::FailedPreconditionError(StrCat("it raises the cluster version above ",
                                                server::kServerVersion, "; use a newer release"));
  }
  return absl::OkStatus();
}

// Returns an error for the entries on which EntryApplier exits the process.
Status CheckEntryApplies(const LogEntry& entry) {
  if (entry.type == EntryType::kNormal) {
    return entry.data.empty() ? absl::OkStatus() : CheckRequestApplies(entry.data.view());
  }
  if (entry.type != EntryType::kConfChange) {
    return absl::FailedPreconditionError("its entry type is not supported");
  }
  raftpb::ConfChange change;
  if (!server::ParseLeniently(entry.data.view(), &change) || !server::ContextOf(change).ok()) {
    return absl::FailedPreconditionError("its membership change cannot be parsed");
  }
  return absl::OkStatus();
}

// REQUIRES: CheckEntryApplies has accepted `entry`.
bool ExceedsLearnerLimit(const LogEntry& entry, const server::Membership& membership,
                         int64_t limit) {
  if (entry.type != EntryType::kConfChange) return false;
  raftpb::ConfChange change;
  CHECK(server::ParseLeniently(entry.data.view(), &change));
  server::MemberTable table = membership.Table();
  table.max_learners = limit;
  return table.Refusal(change, *server::ContextOf(change)) == server::Error::kTooManyLearners;
}

}  // namespace

server::ApplyResult Replica::MinimumTtlApplier::Apply(
    const etcdserverpb::InternalRaftRequest& request, const server::ApplyContext& context) {
  if (context.kind != server::RequestKind::kLeaseGrant || request.lease_grant().ttl() >= seconds_) {
    return next_.Apply(request, context);
  }
  etcdserverpb::InternalRaftRequest raised = request;
  raised.mutable_lease_grant()->set_ttl(seconds_);
  return next_.Apply(raised, context);
}

Replica::Replica(const RestoreRequest& request, std::unique_ptr<server::ReplicatedState> state,
                 const mvcc::CommitPosition& position)
    : request_(request),
      state_(std::move(state)),
      store_(state_->store().Get()),
      compactor_(*store_, *request.clock),
      applier_(*state_, kUnlimitedQuota),
      no_waiters_(*request.clock),
      entries_(minimum_ttl_, state_->membership(), no_waiters_),
      index_(position.index),
      term_(position.term) {}

StatusOr<std::unique_ptr<Replica>> Replica::Load(const RestoreRequest& request,
                                                 const BaseName& base) {
  const std::string object = base.Path(request.timeline);
  const mvcc::StoreDirOptions store{.env = request.env, .member_dir = ReplicaDir(request)};
  RETURN_IF_ERROR(request.env->RemoveAll(store.member_dir));
  RETURN_IF_ERROR(request.env->CreateDir(store.member_dir));
  ASSIGN_OR_RETURN(const mvcc::CommitPosition position, ImportBase(request, object, store));
  StatusOr<std::unique_ptr<server::ReplicatedState>> state = OpenBaseState(request, store);
  RETURN_IF_ERROR(state.status(), StrCat("cannot load ", object));
  std::unique_ptr<Replica> replica(new Replica(request, *std::move(state), position));
  const Revision revision = replica->store().current_revision();
  if (replica->index() != base.index || revision != base.revision) {
    return absl::DataLossError(StrCat(object, " holds index ", replica->index().value(),
                                      " and revision ", revision.value(), ", but its name says ",
                                      base.index.value(), " and ", base.revision.value()));
  }
  return replica;
}

StatusOr<std::unique_ptr<Replica>> Replica::Open(const RestoreRequest& request,
                                                 const mvcc::StoreDirOptions& store) {
  ASSIGN_OR_RETURN(std::unique_ptr<server::ReplicatedState> state, OpenBaseState(request, store));
  const mvcc::CommitPosition position = state->store().Get()->opened_at();
  return std::unique_ptr<Replica>(new Replica(request, std::move(state), position));
}

Status Replica::KeepBackend(std::unique_ptr<Replica> replica) {
  const RestoreRequest& request = replica->request_;
  CHECK(request.output.empty());
  RETURN_IF_ERROR(replica->store_->backend().Flush());
  replica.reset();
  return request.env->Rename(mvcc::StoreDirPath(ReplicaDir(request), 0), request.backend_output);
}

Status Replica::Apply(const LogEntry& entry, const ApplySettings& settings) {
  RETURN_IF_ERROR(CheckEntryApplies(entry));
  minimum_ttl_.set_seconds(settings.min_lease_ttl_seconds);
  const int64_t size = store_->size_in_use_bytes();
  if (!ExceedsLearnerLimit(entry, state_->membership(), settings.max_learners)) {
    entries_.Apply(entry, store_->backend().batch(), &batch_);
  }
  batch_.results.clear();  // A response may hold many previous values.
  // A short entry can delete many keys.
  const int64_t grown = std::max<int64_t>(store_->size_in_use_bytes() - size, 0);
  batch_bytes_ += std::max<uint64_t>(LogBytes(entry), grown);
  index_ = entry.index;
  term_ = entry.term;
  return absl::OkStatus();
}

bool Replica::NeedsSettling() const { return batch_bytes_ >= kReplicaBatchBytes; }

Status Replica::Commit() {
  mvcc::CommitPosition position{.index = index_, .term = term_};
  // In a member's SST files, an index of the former cluster would look like lost WAL entries.
  if (!request_.backend_output.empty()) position.index = Index(0);
  if (!batch_.conf_changes.empty()) {
    position.conf_state = server::EncodeConfStateJson(state_->membership().conf_state());
  }
  RETURN_IF_ERROR(store_->Commit(position));
  batch_ = {};
  batch_bytes_ = 0;
  return absl::OkStatus();
}

Status Replica::FinishCompactions() {
  using Progress = mvcc::Compactor::Progress;
  for (;;) {
    ASSIGN_OR_RETURN(const Progress progress, compactor_.Step());
    switch (progress) {
      case Progress::kIdle:
        return absl::OkStatus();
      case Progress::kMore:
        break;
      case Progress::kWaitCommit:
        RETURN_IF_ERROR(Commit());
        break;
      case Progress::kWaitDurable:
        RETURN_IF_ERROR(store_->backend().Flush());
        break;
      case Progress::kWaitReaders:
      case Progress::kWaitFiles:
        Notification().WaitFor(kBusyFilesPause);
        break;
    }
  }
}

Status Replica::Settle() {
  RETURN_IF_ERROR(Commit());
  // Nobody watches, but the watch stage must empty its queue.
  const TimePoint now = request_.clock->Now();
  for (TimePoint next = now; next <= now;) {
    ASSIGN_OR_RETURN(next, state_->watches().Step(now));
  }
  return FinishCompactions();
}

}  // namespace kvorum::backup
