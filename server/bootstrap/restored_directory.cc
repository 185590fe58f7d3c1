#include "server/bootstrap/restored_directory.h"

#include <string>
#include <utility>
#include <vector>

#include "base/log/log.h"
#include "base/serialize.h"
#include "base/strings.h"
#include "mvcc/backend/schema.h"
#include "mvcc/boltfile/import.h"
#include "mvcc/revision.h"
#include "server/bootstrap/prebuilt_backend.h"
#include "server/membership/membership.h"
#include "server/takeover/bolt_backend.h"
#include "server/takeover/etcd_files.h"

namespace kvorum::server {
namespace {

// No restore creates more members than this, so a longer WAL need not be read.
constexpr Index kMaxMembers(1000);

// Replaces the stored membership with the members in `additions`.
StatusOr<raftpb::ConfState> WriteMembers(const std::vector<raftpb::ConfChange>& additions,
                                         MemberId self, mvcc::Backend& backend) {
  RETURN_IF_ERROR(ClearBucket(backend, mvcc::Bucket::kMembers));
  RETURN_IF_ERROR(ClearBucket(backend, mvcc::Bucket::kMembersRemoved));
  Membership membership(self);
  for (const raftpb::ConfChange& addition : additions) {
    ASSIGN_OR_RETURN(const Error refused, membership.ApplyConfChange(addition, backend.batch()));
    if (refused != Error::kOk) {
      return absl::DataLossError("the membership changes in the WAL are inconsistent");
    }
  }
  if (membership.Find(self)) return membership.conf_state();
  return absl::FailedPreconditionError(StrCat("the WAL belongs to member ", HexId(self),
                                              ", but has no entry that adds this member"));
}

// A restored cluster has no etcd member to return to, so it must not be held at version 3.5
// (server/versions/version_monitor.h). Its first leader decides the version again.
Status ForgetHeldVersion(mvcc::Backend& backend) {
  constexpr std::string_view kKey = "clusterVersion";
  ASSIGN_OR_RETURN(const auto version, backend.Get(mvcc::Bucket::kCluster, kKey));
  if (version && version->starts_with("3.5.")) backend.batch().Delete(mvcc::Bucket::kCluster, kKey);
  return absl::OkStatus();
}

// Replaces the imported membership and applied position with the new cluster's. Keeps the rest.
Status Adjust(const std::vector<raftpb::ConfChange>& additions, const wal::WalSnapshot& start,
              MemberId self, mvcc::boltfile::ImportedStore* imported) {
  mvcc::Backend& backend = *imported->backend;
  ASSIGN_OR_RETURN(const raftpb::ConfState state, WriteMembers(additions, self, backend));
  RETURN_IF_ERROR(ForgetHeldVersion(backend));
  mvcc::Counters counters = imported->counters;
  counters.size_in_use_bytes += backend.TakeSizeDelta();
  counters.size_bytes = counters.size_in_use_bytes;
  RETURN_IF_ERROR(backend.Commit(
      {.index = start.index, .term = start.term, .conf_state = EncodeConfStateJson(state)},
      counters));
  return backend.Flush();
}

}  // namespace

void BumpRevision(Revision revision, mvcc::Batch& batch, mvcc::Counters* counters) {
  const std::string key = mvcc::EncodeRowKey({revision});
  batch.Put(mvcc::Bucket::kKey, key, "");
  batch.Put(mvcc::Bucket::kMeta, mvcc::kScheduledCompactKey, key);
  counters->current_revision = revision;
  ++counters->key_rows;
  counters->size_in_use_bytes += mvcc::LogicalRowBytes(key.size(), 0);
}

std::optional<std::vector<raftpb::ConfChange>> ParseFounders(std::span<const LogEntry> entries) {
  std::vector<raftpb::ConfChange> additions;
  for (const LogEntry& entry : entries) {
    raftpb::ConfChange& change = additions.emplace_back();
    // Every leader has a term above 1.
    if (entry.type != EntryType::kConfChange || entry.term != Term(1) ||
        !ParseMessage(entry.data.view(), &change) || change.type() != raftpb::ConfChangeAddNode) {
      return std::nullopt;
    }
  }
  return additions;
}

StatusOr<std::vector<raftpb::ConfChange>> ReadRestoredMembers(Env& env, const DataPaths& paths,
                                                              const wal::WalSnapshot& start,
                                                              bool continues) {
  std::vector<raftpb::ConfChange> none;
  if (start.term != Term(1) || start.index > kMaxMembers || continues) return none;
  StatusOr<wal::Replay> log = wal::ReadLog(env, paths.wal, wal::WalSnapshot());
  if (absl::IsNotFound(log.status())) return none;
  RETURN_IF_ERROR(log.status());
  if (log->entries.empty() || log->entries.back().index != start.index) return none;
  return ParseFounders(log->entries).value_or(none);
}

StatusOr<bool> HasSameUserData(Env& env, const std::string& database, mvcc::Backend& backend) {
  using enum mvcc::Bucket;
  ASSIGN_OR_RETURN(const auto file, OpenBoltBackend(env, database));
  for (const mvcc::Bucket bucket : {kAuth, kAuthRoles, kAuthUsers, kLease, kKey}) {
    const auto saved = file->NewIterator(bucket);
    const auto stored = backend.NewIterator(bucket);
    for (; saved->Valid() && stored->Valid(); saved->Next(), stored->Next()) {
      if (saved->key() != stored->key() || saved->value() != stored->value()) return false;
    }
    RETURN_IF_ERROR(saved->status(), "cannot read " + database);
    if (saved->Valid() || stored->Valid() || !stored->status().ok()) return false;
  }
  return true;
}

StatusOr<std::unique_ptr<mvcc::Backend>> ImportRestoredDatabase(
    Env& env, const DataPaths& paths, const mvcc::StoreIdentity& identity,
    const wal::WalSnapshot& start, const std::vector<raftpb::ConfChange>& additions, bool prebuilt,
    bool adopt) {
  mvcc::boltfile::ImportOptions options;
  options.database = paths.etcd_database();
  LOG_INFO("building the RocksDB backend from a restored snapshot", {"path", options.database},
           {"prebuilt", prebuilt});
  options.store = {.env = &env, .member_dir = paths.member, .identity = identity};
  options.number = start.index.value();
  options.position = {.index = start.index, .term = start.term};
  ASSIGN_OR_RETURN(mvcc::boltfile::ImportedStore imported,
                   prebuilt ? OpenPrebuiltBackend(env, paths, start.index)
                            : mvcc::boltfile::ImportDatabase(options));
  if (const Status status = Adjust(additions, start, identity.member, &imported); !status.ok()) {
    imported.backend.reset();
    (void)mvcc::RemoveStoreDir(env, paths.member, options.number);
    return status;
  }
  RETURN_IF_ERROR(mvcc::PublishStoreDir(env, paths.member, options.number));
  LOG_INFO("built the RocksDB backend from a restored snapshot", {"path", options.database},
           {"index", start.index.value()}, {"members", additions.size()});
  imported.backend.reset();
  RETURN_IF_ERROR(mvcc::VerifyStoreDir(options.store));
  RETURN_IF_ERROR(mvcc::RemoveStaleStoreDirs(env, paths.member));
  RETURN_IF_ERROR(adopt ? AdoptEtcdDatabase(env, paths) : RemoveEtcdDatabase(env, paths));
  return mvcc::OpenStoreDir(options.store);
}

}  // namespace kvorum::server
