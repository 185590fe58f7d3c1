#include "server/versions/downgrade_files.h"

#include <utility>

#include "base/log/log.h"
#include "server/bootstrap/etcd_files.h"
#include "server/exit_on_corruption.h"
#include "server/version.h"

namespace kvorum::server {
namespace {

// Returns the server version with patch 0, such as "3.7.0", as cluster and storage versions use.
std::string OwnMinorVersion() {
  const std::string version = kServerVersion;
  return version.substr(0, version.rfind('.')) + ".0";
}

}  // namespace

void DowngradeFiles::Take(WalStage::LocalSnapshot own) {
  if (!deps_.membership->at_former_release()) return deps_.save(std::move(own));
  {
    absl::MutexLock lock(&mutex_);
    next_ = std::move(own);
  }
  RunSoon();
}

void DowngradeFiles::Forget() {
  absl::MutexLock lock(&mutex_);
  next_.reset();
  ++round_;
  whole_ = false;
}

std::string DowngradeFiles::storage_version() const {
  if (deps_.membership->at_former_release() && !whole()) return OwnMinorVersion();
  return deps_.membership->storage_version();
}

bool DowngradeFiles::whole() const {
  absl::MutexLock lock(&mutex_);
  return whole_;
}

TimePoint DowngradeFiles::Step(TimePoint now) {
  if (!deps_.membership->at_former_release()) return End(now);
  raised_by_.reset();
  if (writer_ == nullptr && !BeginNext()) {
    TryAgain(now);
    return now + kCheckInterval;
  }
  const TimePoint began = deps_.clock->Now();
  // The store was replaced meanwhile, which also triggers a new snapshot.
  if (deps_.store->Get() != store_) {
    writer_.reset();
    store_.reset();
    return now;
  }
  if (!deps_.wal->Covers(writer_->writes_index())) return now + kWalCheckInterval;
  const StatusOr<bool> written = writer_->Step();
  if (!written.ok()) {
    GiveUp(written.status());
  } else if (*written) {
    Finish();
  }
  return AfterPause(*deps_.clock, began);
}

bool DowngradeFiles::BeginNext() {
  {
    absl::MutexLock lock(&mutex_);
    if (!next_) return false;
    current_ = *std::exchange(next_, std::nullopt);
    current_.on_saved = [this, round = round_] { OnSaved(round); };
  }
  store_ = deps_.store->GetReadable();
  if (store_ == nullptr) return false;
  may_be_there_ = true;
  writer_ = std::make_unique<EtcdDatabaseWriter>(*deps_.env, deps_.paths, *store_);
  return true;
}

void DowngradeFiles::Finish() {
  deps_.snapshots->SetMinBytes(writer_->bytes());
  writer_.reset();
  store_.reset();
  deps_.save(std::exchange(current_, {}));
}

void DowngradeFiles::OnSaved(uint64_t round) {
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
void DowngradeFiles::TryAgain(TimePoint now) {
  if (whole()) return retry_at_.reset();
  if (!retry_at_) retry_at_ = now + kRetryInterval;
  if (now < *retry_at_) return;
  retry_at_.reset();
  deps_.snapshots->Want();
  deps_.request_commit();
}

// Saves the snapshot without a bbolt file, so that neither the WAL nor the file fills the disk.
void DowngradeFiles::GiveUp(const Status& status) {
  ExitIfStoreDamaged(status);
  LOG_WARN("failed to write the bbolt file for the downgrade to etcd; will retry",
           {"error", status}, {"interval", kRetryInterval});
  writer_.reset();
  store_.reset();
  Forget();
  const Status removed = RemoveEtcdDatabase(*deps_.env, deps_.paths);
  if (!removed.ok())
    LOG_WARN("failed to remove the bbolt file written for a downgrade", {"error", removed});
  current_.on_saved = {};
  deps_.save(std::exchange(current_, {}));
}

// Removes the bbolt file. A waiting snapshot is dropped, and the WAL is kept until the next one.
TimePoint DowngradeFiles::End(TimePoint now) {
  writer_.reset();
  store_.reset();
  retry_at_.reset();
  Forget();
  deps_.snapshots->SetMinBytes(0);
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
