#include "features/backup/s3/credential_source.h"

#include <optional>

#include "base/start_thread.h"

namespace kvorum::backup {

CredentialSource::~CredentialSource() {
  Cancel();
  if (thread_.joinable()) thread_.join();
}

StatusOr<Credentials> CredentialSource::Get() {
  absl::MutexLock lock(&mutex_);
  RETURN_IF_ERROR(Start());
  std::optional<Credentials> credentials = cache_.Get(SystemClock().Now());
  if (!credentials) {
    AwaitRefresh();
    credentials = cache_.Get(SystemClock().Now());
  }
  // A cleanup request needs the credentials even after Cancel.
  if (credentials) return *std::move(credentials);
  RETURN_IF_ERROR(cancelled_);
  RETURN_IF_ERROR(cache_.error());
  return absl::UnavailableError("the S3 credentials have expired");
}

bool CredentialSource::Replace(const Credentials& rejected) {
  absl::MutexLock lock(&mutex_);
  if (cache_.Get(SystemClock().Now()).value_or(rejected) == rejected) {
    cache_.Reject(SystemClock().Now());
    changed_.SignalAll();
    AwaitRefresh();
  }
  return cache_.Get(SystemClock().Now()).value_or(rejected) != rejected;
}

Status CredentialSource::error() {
  absl::MutexLock lock(&mutex_);
  RETURN_IF_ERROR(Start());
  return cache_.error();
}

void CredentialSource::Cancel() {
  cancellation_.Cancel();
  const Status cancelled = cancellation_.status();
  absl::MutexLock lock(&mutex_);
  cancelled_ = cancelled;
  changed_.SignalAll();
}

Status CredentialSource::Start() {
  if (thread_.joinable() || !cancelled_.ok()) return absl::OkStatus();
  StatusOr<std::thread> thread = StartThread("backup-creds", [this] {
    while (AwaitDueTime()) Refresh();
  });
  if (!thread.ok()) return absl::UnavailableError(thread.status().message());
  thread_ = *std::move(thread);
  return absl::OkStatus();
}

void CredentialSource::AwaitRefresh() {
  // The time of the next refresh stays in the past while a refresh runs.
  if (cache_.next_refresh() > SystemClock().Now()) return;
  const uint64_t before = refreshes_;
  while (refreshes_ == before && cancelled_.ok()) changed_.Wait(mutex_);
}

bool CredentialSource::AwaitDueTime() {
  absl::MutexLock lock(&mutex_);
  while (cancelled_.ok() && SystemClock().Now() < cache_.next_refresh()) {
    changed_.WaitUntil(mutex_, cache_.next_refresh());
  }
  return cancelled_.ok();
}

void CredentialSource::Refresh() {
  const StatusOr<CredentialProvider> provider = choose_();
  const StatusOr<IssuedCredentials> result =
      provider.ok() ? provider->fetch(cancellation_) : provider.status();
  if (!cancellation_.status().ok()) return;
  absl::MutexLock lock(&mutex_);
  cache_.Record(result, /*is_local=*/!provider.ok() || provider->is_static, SystemClock().Now());
  ++refreshes_;
  changed_.SignalAll();
}

}  // namespace kvorum::backup
