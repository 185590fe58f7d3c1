#include "server/snapshot/checkpoint_inbox.h"

#include <algorithm>
#include <set>
#include <vector>

#include "base/files/env_posix.h"
#include "base/log/log.h"
#include "base/strings.h"
#include "mvcc/backend/directory/checkpoint_dir.h"
#include "server/metrics.h"
#include "server/snapshot/check_received_database.h"

namespace kvorum::server {
namespace {

Status CheckOfferedFiles(const peer::CheckpointOffer& offer) {
  std::set<std::string_view> names;
  for (const peer::CheckpointOffer::File& file : offer.files) {
    RETURN_IF_ERROR(mvcc::CheckCheckpointFile(file.name, file.bytes));
    if (!names.insert(file.name).second) {
      return absl::InvalidArgumentError(StrCat("the checkpoint has two files ", file.name));
    }
  }
  return absl::OkStatus();
}

}  // namespace

class CheckpointInbox::Receiver final : public peer::SnapshotReceiver {
 public:
  Receiver(CheckpointInbox* inbox, uint64_t transfer) : inbox_(*inbox), transfer_(transfer) {}

  Status Write(std::string_view bytes) override { return inbox_.Write(transfer_, bytes); }
  Status Commit() override {
    RETURN_IF_ERROR(inbox_.Commit(transfer_));
    database_save_seconds.Observe(std::chrono::steady_clock::now() - begin_);
    return absl::OkStatus();
  }

 private:
  const TimePoint begin_ = std::chrono::steady_clock::now();
  CheckpointInbox& inbox_;
  const uint64_t transfer_;
};

StatusOr<peer::CheckpointReception> CheckpointInbox::Begin(const peer::CheckpointOffer& offer) {
  RETURN_IF_ERROR(CheckOfferedFiles(offer));
  absl::MutexLock lock(&mutex_);
  RETURN_IF_ERROR(CheckTerm(offer));
  const std::optional<Refusal> refusal = std::exchange(refusal_, std::nullopt);
  if (refusal && refusal->origin == offer.origin &&
      refusal->index == offer.message.snapshot->metadata.index) {
    return refusal->status;
  }
  const bool same_origin = has_dir_ && offer.origin == offer_.origin;
  offer_ = offer;
  next_file_ = 0;
  file_.reset();
  idle_steps_ = 0;
  const bool needs_files = NeedsFiles();
  const Status prepared = needs_files ? Prepare(same_origin) : absl::OkStatus();
  if (!needs_files || !prepared.ok()) RemoveStoredFiles();
  RETURN_IF_ERROR(prepared);
  peer::CheckpointReception reception;
  for (const peer::CheckpointOffer::File& file : offer.files) {
    reception.offsets.push_back(needs_files ? stored_[file.name].received : file.bytes);
  }
  reception.receiver = std::make_unique<Receiver>(this, ++transfer_);
  return reception;
}

bool CheckpointInbox::NeedsFiles() const {
  return index() > deps_.committed() && !published_.contains(index());
}

Status CheckpointInbox::CheckTerm(const peer::CheckpointOffer& offer) const {
  if (offer.message.term >= deps_.term()) return absl::OkStatus();
  return absl::AbortedError("the sender's term has ended");
}

Status CheckpointInbox::CheckCurrent(uint64_t transfer) const {
  if (transfer != transfer_) return absl::AbortedError("the transfer has been superseded");
  return CheckTerm(offer_);
}

Status CheckpointInbox::CheckSpace(uint64_t bytes) const {
  const DataPaths& paths = deps_.paths;
  ASSIGN_OR_RETURN(const uint64_t free, deps_.env->FreeBytes(paths.member));
  if (free >= bytes + deps_.reserve_bytes) return absl::OkStatus();
  // A bbolt file on another file system can still replace the backend, so the sender may try that.
  return Status(OnSameFileSystem(*deps_.env, paths.snap, paths.member)
                    ? absl::StatusCode::kResourceExhausted
                    : absl::StatusCode::kFailedPrecondition,
                StrCat("not enough disk space for the received snapshot in ", paths.member,
                       ": it needs ", bytes, " more bytes, ", free, " bytes are free, and ",
                       deps_.reserve_bytes, " are reserved for the WAL"));
}

Status CheckpointInbox::Prepare(bool same_origin) {
  Env& env = *deps_.env;
  if (!same_origin) {
    stored_.clear();
    has_dir_ = true;
    RETURN_IF_ERROR(env.RemoveAll(dir_));
    RETURN_IF_ERROR(env.CreateDir(dir_));
  }
  std::map<std::string, StoredFile> obsolete = std::exchange(stored_, {});
  uint64_t missing_bytes = 0;
  for (const peer::CheckpointOffer::File& file : offer_.files) {
    StoredFile& stored = stored_[file.name];
    stored.bytes = file.bytes;
    const auto earlier = obsolete.find(file.name);
    if (earlier != obsolete.end() && earlier->second.bytes == file.bytes &&
        mvcc::IsImmutableCheckpointFile(file.name)) {
      stored.received = earlier->second.received;
      obsolete.erase(earlier);
    }
    missing_bytes += stored.bytes - stored.received;
  }
  for (const auto& [name, file] : obsolete) {
    if (file.received > 0) RETURN_IF_ERROR(env.RemoveFile(JoinPath(dir_, name)));
  }
  return CheckSpace(missing_bytes);
}

Status CheckpointInbox::Write(uint64_t transfer, std::string_view bytes) {
  absl::MutexLock lock(&mutex_);
  RETURN_IF_ERROR(CheckCurrent(transfer));
  if (bytes.empty()) return absl::OkStatus();
  idle_steps_ = 0;
  Status appended = Append(bytes);
  if (!appended.ok()) {
    RemoveStoredFiles();
    refusal_ = Refusal{.origin = offer_.origin, .index = index(), .status = appended};
  }
  return appended;
}

Status CheckpointInbox::Append(std::string_view bytes) {
  RETURN_IF_ERROR(CheckSpace(bytes.size()));
  while (!bytes.empty()) {
    if (!has_dir_ || next_file_ == offer_.files.size()) {
      return absl::InvalidArgumentError("the checkpoint is larger than its offer");
    }
    const std::string& name = offer_.files[next_file_].name;
    StoredFile& stored = stored_[name];
    const std::string_view chunk = bytes.substr(0, stored.bytes - stored.received);
    if (chunk.empty()) {
      ++next_file_;
      continue;
    }
    if (file_ == nullptr) {
      const OpenMode mode = stored.received == 0 ? OpenMode::kCreateNew : OpenMode::kReadWrite;
      ASSIGN_OR_RETURN(file_, deps_.env->Open(JoinPath(dir_, name), mode));
    }
    RETURN_IF_ERROR(file_->WriteAt(stored.received, chunk));
    WriteBehind(*file_, stored.received, chunk.size());
    stored.received += chunk.size();
    bytes.remove_prefix(chunk.size());
    if (stored.received < stored.bytes) continue;
    RETURN_IF_ERROR(mvcc::VerifyCheckpointFile(*deps_.env, dir_, name));
    RETURN_IF_ERROR(file_->Sync());
    RETURN_IF_ERROR(std::exchange(file_, nullptr)->Close());
  }
  return absl::OkStatus();
}

Status CheckpointInbox::Commit(uint64_t transfer) {
  absl::MutexLock lock(&mutex_);
  RETURN_IF_ERROR(CheckCurrent(transfer));
  Status status;
  if (NeedsFiles()) {
    status = Verify();
    // Raft would ignore a message of an earlier term, and its directory would only occupy space.
    if (status.ok()) status = CheckTerm(offer_);
    if (status.ok()) status = Publish();
  } else if (published_.contains(index())) {
    published_[index()] = 0;
  }
  RemoveStoredFiles();
  return status;
}

Status CheckpointInbox::Verify() {
  // The files of an earlier offer were removed by RemoveUnused.
  if (!has_dir_) return absl::AbortedError("the checkpoint has expired");
  for (const auto& [name, file] : stored_) {
    if (file.received < file.bytes) {
      return absl::InvalidArgumentError(StrCat("the checkpoint's file ", name, " is incomplete"));
    }
  }
  RETURN_IF_ERROR(deps_.env->SyncDir(dir_));
  ASSIGN_OR_RETURN(std::unique_ptr<mvcc::Backend> backend,
                   mvcc::AdoptCheckpoint(*deps_.env, dir_, deps_.identity));
  return CheckReceivedBackend(std::move(backend), offer_.message.snapshot->metadata);
}

Status CheckpointInbox::Publish() {
  Env& env = *deps_.env;
  const std::string path = deps_.paths.received_checkpoint(index());
  RETURN_IF_ERROR(env.SyncDir(dir_));
  // Raft has not taken a snapshot at this index, so the WAL cannot depend on such a directory. It
  // would be the remainder of a failed removal.
  RETURN_IF_ERROR(env.RemoveAll(path));
  RETURN_IF_ERROR(env.Rename(dir_, path));
  if (Status synced = env.SyncDir(deps_.paths.member); !synced.ok()) {
    env.RemoveAll(path).IgnoreError();
    return synced;
  }
  published_[index()] = 0;
  LOG_INFO("saved database snapshot to disk", {"path", path}, {"files", stored_.size()});
  return absl::OkStatus();
}

void CheckpointInbox::Abandon() {
  absl::MutexLock lock(&mutex_);
  RemoveStoredFiles();
}

void CheckpointInbox::RemoveStoredFiles() {
  ++transfer_;
  file_.reset();
  stored_.clear();
  if (!std::exchange(has_dir_, false)) return;
  // The next transfer or the next start tries again.
  if (const Status removed = deps_.env->RemoveAll(dir_); !removed.ok()) {
    LOG_WARN("failed to remove a partially received snapshot", {"path", dir_}, {"error", removed});
  }
}

TimePoint CheckpointInbox::Step(TimePoint now) {
  if (mutex_.TryLock()) {
    RemoveUnused();
    mutex_.Unlock();
  }
  return now + kStepInterval;
}

void CheckpointInbox::RemoveUnused() {
  // A member that has caught up from another leader's Raft log no longer needs the files.
  if (has_dir_ && (++idle_steps_ >= kIdleSteps || index() <= deps_.committed())) {
    LOG_INFO("removing a partially received snapshot that is no longer needed", {"path", dir_});
    RemoveStoredFiles();
  }
  // Raft may have taken these. They are removed once the backend has reached their index.
  published_.erase(published_.begin(), published_.upper_bound(deps_.committed()));
  for (auto it = published_.begin(); it != published_.end();) {
    if (++it->second < kIdleSteps) {
      ++it;
      continue;
    }
    const std::string path = deps_.paths.received_checkpoint(it->first);
    it = published_.erase(it);
    LOG_INFO("removing a received snapshot that Raft has not used", {"path", path});
    deps_.env->RemoveAll(path).IgnoreError();
  }
}

}  // namespace kvorum::server
