#include "server/versions/snap_db_keeper.h"

#include <algorithm>
#include <utility>

#include "base/log/log.h"
#include "base/strings.h"
#include "server/bootstrap/cluster_plan.h"
#include "server/exit_on_corruption.h"
#include "server/takeover/etcd_files.h"
#include "server/takeover/stale_copy.h"
#include "server/version.h"

namespace kvorum::server {
namespace {

// Returns the server version with patch 0, such as "3.7.0", as cluster and storage versions use.
std::string OwnMinorVersion() {
  const std::string version = kServerVersion;
  return version.substr(0, version.rfind('.')) + ".0";
}

void RemoveOrWarn(Env& env, const DataPaths& paths) {
  const Status removed = RemoveEtcdDatabase(env, paths);
  if (!removed.ok()) LOG_WARN("failed to remove etcd's bbolt file", {"error", removed});
}

}  // namespace

void SnapDbKeeper::Take(WalStage::LocalSnapshot own) {
  if (!deps_.membership->allows_older_etcd()) return deps_.save(std::move(own));
  {
    absl::MutexLock lock(&mutex_);
    next_ = std::move(own);
  }
  RunSoon();
}

void SnapDbKeeper::Forget() {
  absl::MutexLock lock(&mutex_);
  next_.reset();
  waiting_.reset();
  ++round_;
  whole_ = false;
}

std::string SnapDbKeeper::storage_version() const {
  if (deps_.membership->allows_older_etcd() && !whole()) return OwnMinorVersion();
  return deps_.membership->storage_version();
}

bool SnapDbKeeper::MayRefresh() {
  if (!PrecedesFirstElection(deps_.applied().term)) return true;
  if ((*deps_.store)->current_revision() <= Revision(1)) return false;
  if (!deps_.env->Exists(deps_.paths.etcd_database()) ||
      HasOwnEtcdDatabase(*deps_.env, deps_.paths).value_or(false)) {
    return true;
  }
  Report("was written by another program; restart the member to import it, or move it away");
  return false;
}

bool SnapDbKeeper::whole() const {
  absl::MutexLock lock(&mutex_);
  return whole_;
}

bool SnapDbKeeper::MayFinishCompaction(Revision revision) {
  const bool needed = refresh_ ? revision > refresh_->writer->result().revision
                               : base_ && revision > base_->file.revision;
  // A compaction frees disk space, so it must not wait for a WAL that may lack space.
  const bool stalled = refresh_ && deps_.clock->Now() - refresh_->stepped > kCheckInterval &&
                       !deps_.wal->Covers(refresh_->writer->writes_index());
  if (needed && !failed_ && !stalled) {
    if (!std::exchange(compaction_waits_, true)) RunSoon();
    return false;
  }
  compacted_ = revision;
  return true;
}

TimePoint SnapDbKeeper::Step(TimePoint now) {
  if (deps_.membership->allows_older_etcd()) {
    raised_by_.reset();
    TryAgain(now);
  } else {
    // A waiting snapshot is dropped, and the WAL is kept until the next one.
    retry_at_.reset();
    Forget();
    if (!deps_.keep) return End(now);
  }
  if (refresh_ && refresh_->store != deps_.store->Get()) refresh_.reset();
  if (!refresh_ && MayRefresh()) BeginIfDue(now);
  return refresh_ ? Continue(now) : now + kCheckInterval;
}

// The file itself tells how old it is, which also covers its removal by another program.
StatusOr<SnapDbFacts> SnapDbKeeper::GatherFacts(TimePoint now) {
  ASSIGN_OR_RETURN(const auto file, ReadOwnEtcdDatabase(*deps_.env, deps_.paths));
  if (!file && whole()) Forget();
  if (base_ &&
      (!file || compacted_ > base_->file.revision || base_->store.lock() != deps_.store->Get())) {
    base_.reset();
  }
  const uint64_t free = deps_.env->FreeBytes(deps_.paths.snap).value_or(Env::kUnlimitedBytes);
  SnapDbFacts facts{.applied = deps_.applied().index,
                    .compaction_waits = compaction_waits_,
                    .defragmented = defragmentations_ > rewritten_after_,
                    .due = now >= refresh_at_,
                    .failed = failed_,
                    .spare_bytes = free - std::min(free, EtcdDatabaseWriter::kLeftBytes)};
  if (file) facts.file = file->position.index;
  if (base_) {
    const int64_t live = (*deps_.store)->size_in_use_bytes() + base_->overhead_bytes;
    const int64_t compacted = (*deps_.store)->LiveBytesUnder("") + base_->overhead_bytes;
    facts.appendable = {.used_bytes = base_->file.bytes,
                        .live_bytes = static_cast<uint64_t>(live),
                        .compacted_bytes = static_cast<uint64_t>(compacted)};
  }
  if (deps_.on_stop || deps_.membership->allows_older_etcd()) facts.quota_bytes = deps_.quota_bytes;
  absl::MutexLock lock(&mutex_);
  if (!waiting_) waiting_ = std::exchange(next_, std::nullopt);
  if (waiting_) facts.snapshot = Index(waiting_->snapshot.metadata().index());
  return facts;
}

void SnapDbKeeper::BeginIfDue(TimePoint now) {
  const StatusOr<SnapDbFacts> facts = GatherFacts(now);
  if (!facts.ok()) return Fail(facts.status());
  compaction_waits_ = false;  // A compaction that still has to wait requests it again.
  // etcd can use a new file only together with a snapshot, which TryAgain requests.
  if (!deps_.keep && !facts->file && !facts->snapshot) return;
  const SnapDbPlan plan = PlanSnapDb(*facts);
  if (plan.action == SnapDbPlan::Action::kWait) {
    if (facts->snapshot) ReleaseSnapshot(std::nullopt);
    return;
  }
  if (plan.action != SnapDbPlan::Action::kUpToDate) return Begin(now, plan);
  if (facts->snapshot) {
    ReleaseSnapshot(facts->file);
    RunSoon();  // Another one may have arrived.
  }
  if (whole() || !deps_.membership->allows_older_etcd()) Report("");
}

void SnapDbKeeper::Begin(TimePoint now, const SnapDbPlan& plan) {
  using Reserve = EtcdDatabaseWriter::Reserve;
  std::shared_ptr<mvcc::Store> store = deps_.store->GetReadable();
  if (store == nullptr) return;
  may_be_there_ = true;
  Env& env = *deps_.env;
  auto writer = plan.action == SnapDbPlan::Action::kAppend && base_->store.lock() == store
                    ? std::make_unique<EtcdDatabaseWriter>(env, deps_.paths, *store, base_->file,
                                                           plan.bytes_max)
                    : std::make_unique<EtcdDatabaseWriter>(
                          env, deps_.paths, *store, maintained() ? Reserve::kYes : Reserve::kNo);
  const int64_t in_use_bytes = store->size_in_use_bytes();
  refresh_.emplace(Refresh{.store = std::move(store),
                           .writer = std::move(writer),
                           .began = now,
                           .stepped = now,
                           .in_use_bytes = in_use_bytes,
                           .defragmentations = defragmentations_,
                           .first = !env.Exists(deps_.paths.etcd_database())});
}

TimePoint SnapDbKeeper::Continue(TimePoint now) {
  if (deps_.keep && refresh_->first && !failed_ && now - refresh_->began >= kRefreshInterval) {
    Report("is missing until its export completes");
  }
  if (!deps_.wal->Covers(refresh_->writer->writes_index())) return now + kWalCheckInterval;
  const TimePoint began = refresh_->stepped = deps_.clock->Now();
  const StatusOr<bool> written = refresh_->writer->Step();
  if (written.value_or(true)) Finish(written.status());
  return AfterPause(*deps_.clock, began);
}

void SnapDbKeeper::Finish(const Status& status) {
  Refresh refresh = *std::exchange(refresh_, std::nullopt);
  const bool appended = refresh.writer->appends();
  const Index index = refresh.writer->writes_index();
  const WrittenDatabase file = refresh.writer->result();
  refresh.writer.reset();
  if (appended && !status.ok() && !absl::IsResourceExhausted(status)) {
    // The rewrite also tells a damaged file from a damaged store.
    LOG_INFO("cannot append to etcd's bbolt file; rewriting it", {"cause", status});
    if (!absl::IsOutOfRange(status)) base_.reset();  // A later append may have a higher limit.
    return Begin(refresh.began, {.action = SnapDbPlan::Action::kRewrite});
  }
  ExitIfStoreDamaged(status);
  if (!status.ok()) {
    // The sizing pass of a rewrite must not keep a member with a full disk busy.
    const TimePoint now = deps_.clock->Now();
    refresh_at_ = now + std::max(kRefreshInterval, 10 * (now - refresh.began));
    return Fail(status);
  }
  failed_ = false;
  refresh_at_ = refresh.began + kRefreshInterval;
  Report("");
  if (index == Index(0)) return;  // There was nothing to write.
  const int64_t overhead =
      std::max<int64_t>(static_cast<int64_t>(file.bytes) - refresh.in_use_bytes, 0);
  if (appended) {
    base_->file = file;
  } else {
    rewritten_after_ = refresh.defragmentations;
    base_ = Base{.store = deps_.store->GetWeak(), .file = file, .overhead_bytes = overhead};
    if (base_->store.lock() != refresh.store) return base_.reset();
  }
  ReleaseSnapshot(index);
}

void SnapDbKeeper::Fail(const Status& status) {
  failed_ = true;
  Report(StrCat("cannot be refreshed: ", status.message()));
  ReleaseSnapshot(std::nullopt);
}

void SnapDbKeeper::ReleaseSnapshot(std::optional<Index> covered) {
  std::optional<WalStage::LocalSnapshot> snapshot;
  {
    absl::MutexLock lock(&mutex_);
    if (!waiting_ || (covered && Index(waiting_->snapshot.metadata().index()) > *covered)) return;
    snapshot = std::exchange(waiting_, std::nullopt);
    if (covered) snapshot->on_saved = [this, round = round_] { OnSaved(round); };
  }
  if (!covered) {
    // The snapshot is saved anyway, so that the WAL does not fill the disk.
    LOG_WARN("failed to write the bbolt file for the downgrade to etcd; will retry");
    Forget();
    if (!deps_.keep) RemoveOrWarn(*deps_.env, deps_.paths);
  }
  deps_.save(*std::move(snapshot));
}

void SnapDbKeeper::Report(const std::string& problem) {
  constexpr auto kType = ConditionType::kSnapDbStale;
  if (problem.empty()) return deps_.conditions->Clear(kType);
  Condition condition{.type = kType, .detail = StrCat(deps_.paths.etcd_database(), " ", problem)};
  if (!deps_.conditions->HasAny(kType)) {
    LOG_WARN("etcd's bbolt file is missing or outdated", {"cause", condition.detail});
  }
  deps_.conditions->Raise(std::move(condition));
}

void SnapDbKeeper::WriteAtStop() {
  if (!deps_.on_stop && !(maintained() && MayRefresh())) return refresh_.reset();
  Forget();  // The WAL is closed, and accepts no snapshot.
  Status status =
      RefreshUntil(deps_.on_stop ? TimePoint::max() : deps_.clock->Now() + kStopTimeout);
  refresh_.reset();
  if (status.ok() && deps_.on_stop) {
    status = UpdateEtcdBlocker(*deps_.env, deps_.paths, LeftForEtcd::kYes);
  }
  if (status.ok()) return;
  if (deps_.on_stop) {
    LOG_ERROR("failed to write etcd's bbolt file", {"error", status});
  } else {
    LOG_WARN("failed to refresh etcd's bbolt file", {"error", status});
  }
}

// Completes a running refresh, and then adds the entries that it lacks. With a deadline, it prefers
// an append to a rewrite, which may not finish.
Status SnapDbKeeper::RefreshUntil(TimePoint deadline) {
  if (refresh_ && refresh_->store != deps_.store->Get()) refresh_.reset();
  const bool hurries = deadline != TimePoint::max();
  compaction_waits_ = hurries;  // This makes the plan urgent.
  const auto plan_stop = [this] -> StatusOr<SnapDbPlan> {
    ASSIGN_OR_RETURN(SnapDbFacts facts, GatherFacts(TimePoint::max()));
    // The current contents matter more now than the space for a rewrite after a compaction.
    if (facts.appendable) facts.appendable->compacted_bytes = facts.appendable->live_bytes;
    return PlanSnapDb(facts);
  };
  if (hurries && refresh_ && !refresh_->writer->appends()) {
    ASSIGN_OR_RETURN(const SnapDbPlan plan, plan_stop());
    if (plan.action == SnapDbPlan::Action::kAppend) refresh_.reset();
  }
  for (bool last = false; deps_.clock->Now() < deadline;) {
    if (!refresh_) {
      if (std::exchange(last, true)) return absl::OkStatus();
      ASSIGN_OR_RETURN(const SnapDbPlan plan, plan_stop());
      if (plan.action == SnapDbPlan::Action::kUpToDate) return absl::OkStatus();
      Begin(deps_.clock->Now(), plan);
      if (!refresh_) return absl::UnavailableError("the RocksDB backend is being rebuilt");
    }
    if (!deps_.wal->Covers(deps_.applied().index)) {
      return absl::ResourceExhaustedError("the WAL's disk is full");
    }
    const StatusOr<bool> written = refresh_->writer->Step();
    if (written.value_or(true)) Finish(written.status());
    if (!refresh_) RETURN_IF_ERROR(written.status());
  }
  return absl::DeadlineExceededError("the refresh lasts too long");
}

void SnapDbKeeper::OnSaved(uint64_t round) {
  {
    absl::MutexLock lock(&mutex_);
    if (whole_ || round != round_) return;
    whole_ = true;
  }
  LOG_INFO("The server is ready to downgrade",
           {"target-version", deps_.membership->cluster_version()},
           {"server-version", kServerVersion});
}

// Requests a new snapshot while there is no valid bbolt file, whatever the cause of the failure.
void SnapDbKeeper::TryAgain(TimePoint now) {
  {
    absl::MutexLock lock(&mutex_);
    if (whole_ || next_ || waiting_) return retry_at_.reset();
  }
  if (!retry_at_) retry_at_ = now + kRetryInterval;
  if (now < *retry_at_) return;
  retry_at_.reset();
  deps_.snapshots->Want();
  deps_.request_commit();
}

// Removes the bbolt file.
TimePoint SnapDbKeeper::End(TimePoint now) {
  refresh_.reset();
  base_.reset();
  Report("");
  if (!may_be_there_) return TimePoint::max();
  // Until the WAL has the new version, a crash returns the directory to the former one.
  if (!raised_by_) raised_by_ = deps_.committed();
  if (!deps_.wal->Covers(*raised_by_)) return now + kWalCheckInterval;
  const Status removed = RemoveEtcdDatabase(*deps_.env, deps_.paths);
  if (!removed.ok()) {
    LOG_WARN("failed to remove an obsolete bbolt file; will retry", {"error", removed});
    return now + kRetryInterval;
  }
  may_be_there_ = false;
  return TimePoint::max();
}

}  // namespace kvorum::server
