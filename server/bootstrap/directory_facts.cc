#include "server/bootstrap/directory_facts.h"

#include <absl/strings/ascii.h>

#include <algorithm>
#include <memory>
#include <utility>

#include "base/strings.h"
#include "mvcc/backend/directory/store_dir.h"
#include "mvcc/boltfile/import.h"
#include "server/bootstrap/open_store.h"
#include "server/bootstrap/prebuilt_backend.h"
#include "server/bootstrap/received_snapshot.h"
#include "server/bootstrap/restored_directory.h"
#include "server/takeover/etcd_directory.h"
#include "server/takeover/etcd_files.h"
#include "server/takeover/stale_copy.h"

namespace kvorum::server {
namespace {

// Names the backend together with the files that select its contents, since damage to any of them
// can make it look missing or old.
std::string DescribeBackend(Env& env, const DataPaths& paths, const std::string& dir) {
  std::string files = StrCat(JoinPath(paths.member, "STORE"), ", ", JoinPath(dir, "CURRENT"));
  const std::string current = env.ReadFile(JoinPath(dir, "CURRENT")).value_or("");
  const std::string manifest(absl::StripTrailingAsciiWhitespace(current));
  if (manifest.starts_with("MANIFEST-") && manifest.size() < 32 &&
      std::ranges::all_of(manifest, absl::ascii_isgraph)) {
    StrAppend(&files, ", ", JoinPath(dir, manifest));
  }
  return StrCat("the RocksDB backend ", dir, " (defined by ", files, ")");
}

class DirectoryInspector {
 public:
  DirectoryInspector(Env& env, DirectoryFacts* facts)
      : env_(env), facts_(*facts), paths_(facts->paths) {}

  Status Run(const TakeoverOptions& options) {
    if (!wal::Exists(env_, paths_.wal)) return ListParts();
    ASSIGN_OR_RETURN(facts_.wal, ReadWal());
    RETURN_IF_ERROR(ListParts());
    ASSIGN_OR_RETURN(facts_.stale_copy_evidence,
                     FindStaleCopyEvidence(env_, paths_, owner().member));
    if (!current_.empty()) ReadBackend(&*facts_.backend);
    RETURN_IF_ERROR(ReadReceivedSnapshot());
    return facts_.database ? ReadDatabase(options, &*facts_.database) : absl::OkStatus();
  }

  StatusOr<WalFacts> ReadWal() {
    uint64_t log_bytes = 0;
    StatusOr<wal::Inspection> log = wal::Inspect(env_, paths_.wal, [&](const LogEntry& entry) {
      log_bytes += LogBytes(entry);
      return false;
    });
    // These are etcd's texts.
    RETURN_IF_ERROR(log.status(), absl::IsDataLoss(log.status())
                                      ? "failed to read WAL, cannot be repaired"
                                      : "failed to open WAL");
    log_ = *std::move(log);
    WalFacts wal{.identity = log_.replay.metadata,
                 .start = log_.start,
                 .hard_state = log_.replay.hard_state,
                 .last = {.term = log_.last_term(), .index = log_.last_index()},
                 .end_text = StrCat("the WAL ends with entry ", log_.last_index().value(), " in ",
                                    log_.last_segment, " at offset ", log_.end_offset),
                 .torn_tail = log_.torn_tail,
                 .log_bytes = log_bytes};
    if (wal.start.index == Index(0)) wal.founders = ParseFounders(log_.replay.entries);
    ASSIGN_OR_RETURN(auto restored,
                     ReadRestoredMembers(env_, paths_, wal.start, !log_.replay.entries.empty()));
    if (!restored.empty()) wal.founders = std::move(restored);
    return wal;
  }

 private:
  using Origin = DatabaseFacts::Origin;
  using Summary = mvcc::boltfile::DatabaseSummary;

  mvcc::StoreIdentity owner() const {
    return {.cluster = log_.replay.metadata.cluster, .member = log_.replay.metadata.node};
  }

  Status ListParts() {
    ASSIGN_OR_RETURN(const bool has_member, env_.CheckExists(paths_.member));
    if (!has_member) return absl::OkStatus();
    ASSIGN_OR_RETURN(const bool has_database, env_.CheckExists(paths_.etcd_database()));
    if (has_database) facts_.database.emplace();
    ASSIGN_OR_RETURN(const auto names, mvcc::ListStoreDirs(env_, paths_.member));
    const StatusOr<std::string> current = mvcc::CurrentStoreDir(env_, paths_.member);
    if (absl::IsDataLoss(current.status())) {
      facts_.backend = BackendFacts{.applied = current.status()};
    } else if (!absl::IsNotFound(current.status())) {
      RETURN_IF_ERROR(current.status());
      // An interrupted start has moved the backend aside for snap/db, and has yet to remove STORE.
      if (names.empty() && has_database && env_.Exists(JoinPath(paths_.member, kReplacedStore))) {
        return absl::OkStatus();
      }
      current_ = *current;
      facts_.backend = BackendFacts{.description = DescribeBackend(env_, paths_, current_)};
    }
    for (const std::string& name : names) {
      StoreDirFacts dir{.path = JoinPath(paths_.member, name)};
      if (dir.path == current_) {
        facts_.backend->dir = std::move(dir);
        continue;
      }
      const StatusOr<std::vector<std::string>> files = env_.List(dir.path);
      dir.empty = files.ok() && files->empty();
      dir.flushed = mvcc::HighestIndexInSstFiles(env_, dir.path);
      facts_.other_stores.push_back(std::move(dir));
    }
    return absl::OkStatus();
  }

  Continuation ContinuationOf(raft::EntryId applied) {
    if (applied.index < log_.start.index) {
      return wal::FindRetainedEntries(env_, paths_.wal, log_.snapshots, applied.index,
                                      applied.term);
    }
    // A database received from the leader need not know the term of its last entry.
    if (applied.index == log_.start.index ||
        (applied.index <= log_.last_index() &&
         log_.replay.entries[applied.index - log_.start.index - 1].term == applied.term)) {
      return std::nullopt;
    }
    return absl::NotFoundError("the WAL lacks that entry");
  }

  StatusOr<std::unique_ptr<mvcc::Backend>> OpenReadOnly() {
    return mvcc::OpenStoreDir({.env = &env_,
                               .member_dir = paths_.member,
                               .identity = owner(),
                               .backend = {.read_only = true}});
  }

  void ReadBackend(BackendFacts* backend) {
    const auto opened = OpenReadOnly();
    backend->applied = opened.ok() ? AppliedTo(**opened) : opened.status();
    const Status error = backend->applied.status();
    if (error.ok()) {
      backend->continuation = ContinuationOf(*backend->applied);
      return;
    }
    backend->applied = WithContext(
        error,
        StrCat(absl::IsFailedPrecondition(error) ? "" : "cannot read ", backend->description));
    if (backend->dir) backend->dir->flushed = mvcc::HighestIndexInSstFiles(env_, current_);
    if (!absl::IsDataLoss(error) && !absl::IsNotFound(error)) return;
    backend->rollback = PlanBackendRollback(env_, paths_, current_, log_);
    if (backend->rollback.ok() && *backend->rollback) {
      backend->continuation = ContinuationOf((*backend->rollback)->applied);
    }
  }

  // The data directory may be a copy from while the member was installing an earlier snapshot than
  // the WAL's last. Beside etcd's bbolt file, an earlier snapshot may instead be its leftover.
  Status ReadReceivedSnapshot() {
    ASSIGN_OR_RETURN(const bool own, HasOwnEtcdDatabase(env_, paths_));
    for (auto record = log_.snapshots.rbegin(); record != log_.snapshots.rend(); ++record) {
      const Index index = record->index;
      if (index == Index(0) || (facts_.database && !own && index < log_.start.index)) continue;
      if (facts_.received && index <= facts_.received->index) continue;
      ASSIGN_OR_RETURN(const auto file, FindReceivedSnapshot(env_, paths_, index));
      if (!file) continue;
      const Continuation continuation = ContinuationOf({.term = record->term, .index = index});
      if (absl::IsNotFound(continuation.status())) continue;
      RETURN_IF_ERROR(continuation.status());
      const StatusOr<Index> applied = VerifyReceivedSnapshot(env_, paths_, *file, owner());
      facts_.received = {.index = index, .defect = applied.status(), .missing = *continuation};
      if (!applied.ok() || *applied == index) continue;
      facts_.received->defect =
          absl::FailedPreconditionError(StrCat(file->path, " has applied entry ", applied->value(),
                                               ", but its name says ", index.value()));
    }
    return absl::OkStatus();
  }

  bool BackendIsAt(Index index) const {
    return facts_.backend && facts_.backend->applied.ok() &&
           facts_.backend->applied->index == index;
  }

  StatusOr<Origin> OriginOf(const StatusOr<Summary>& head) {
    ASSIGN_OR_RETURN(const bool own, HasOwnEtcdDatabase(env_, paths_));
    if (own) return Origin::kOwn;
    if (!head.ok()) {
      ASSIGN_OR_RETURN(const FileInfo file, env_.Stat(paths_.etcd_database()));
      const bool empty = file.size == 0 || absl::IsFailedPrecondition(head.status());
      return empty ? Origin::kEmpty : Origin::kForeign;
    }
    if (head->position.index == Index(0)) return Origin::kEmpty;
    bool imported = BackendIsAt(head->position.index) && IsTakeoverUnfinished(env_, paths_);
    // All restores of a cluster begin at the same index, so only the records tell them apart.
    if (facts_.wal->is_restored() && BackendIsAt(log_.start.index)) {
      ASSIGN_OR_RETURN(const auto backend, OpenReadOnly());
      ASSIGN_OR_RETURN(imported, HasSameUserData(env_, paths_.etcd_database(), *backend));
    }
    return imported ? Origin::kImported : Origin::kForeign;
  }

  bool HasPrebuiltBackend() const {
    if (!facts_.wal->is_restored() || facts_.backend || facts_.other_stores.size() != 1) {
      return false;
    }
    const StoreDirFacts& dir = facts_.other_stores.front();
    return dir.path == mvcc::StoreDirPath(paths_.member, log_.start.index.value()) && !dir.empty &&
           dir.flushed.ok() && *dir.flushed == Index(0) &&
           IsPrebuiltBackend(env_, paths_, owner(), dir.path);
  }

  Status ReadDatabase(const TakeoverOptions& options, DatabaseFacts* database) {
    const std::string path = paths_.etcd_database();
    const StatusOr<Summary> head = mvcc::boltfile::ReadDatabaseSummary(env_, path);
    ASSIGN_OR_RETURN(database->origin, OriginOf(head));
    if (head.ok()) database->applied = {.term = head->position.term, .index = head->position.index};
    if (facts_.backend && database->origin != Origin::kForeign) return absl::OkStatus();
    database->prebuilt = head.ok() && HasPrebuiltBackend();
    if (database->prebuilt) return absl::OkStatus();
    // The file of a restore may have any version and member list.
    const bool has_run = head.ok() && !facts_.wal->is_restored();
    if (has_run) {
      database->unsupported = CheckConvertible(env_, paths_, *head);
      database->defect = PlaceInLog(path, log_, &*database->applied);
      if (facts_.backend) database->defect.Update(CheckKnowsMember(env_, path, owner().member));
      if (!database->defect.ok()) return absl::OkStatus();
    }
    database->defect =
        WithContext(head.ok() ? mvcc::boltfile::CheckDatabaseRows(env_, path) : head.status(),
                    "cannot read " + path);
    if (!database->defect.ok()) return absl::OkStatus();
    for (StoreDirFacts& dir : facts_.other_stores) {
      const auto store =
          mvcc::OpenBackend({.env = &env_, .directory = dir.path, .read_only = true});
      const StatusOr<raft::EntryId> applied = store.ok() ? AppliedTo(**store) : store.status();
      if (!applied.ok()) continue;
      // An import records its index last.
      dir.copy_of_database =
          applied->index == Index(0) || HasSameUserData(env_, path, **store).value_or(false);
    }
    if (has_run && database->origin != Origin::kOwn && database->unsupported.ok()) {
      log_.replay.entries.clear();  // PlanTakeover reads them again.
      ASSIGN_OR_RETURN(database->takeover, PlanTakeover(env_, paths_, options));
    }
    return absl::OkStatus();
  }

  Env& env_;
  DirectoryFacts& facts_;
  const DataPaths& paths_;
  wal::Inspection log_;
  std::string current_;  // The directory that STORE names, if any.
};

}  // namespace

DirectoryFacts InspectDirectory(Env& env, const DataPaths& paths, const TakeoverOptions& options) {
  DirectoryFacts facts{.paths = paths};
  facts.error = DirectoryInspector(env, &facts).Run(options);
  return facts;
}

StatusOr<WalFacts> InspectWal(Env& env, const DataPaths& paths) {
  DirectoryFacts facts{.paths = paths};
  return DirectoryInspector(env, &facts).ReadWal();
}

}  // namespace kvorum::server
