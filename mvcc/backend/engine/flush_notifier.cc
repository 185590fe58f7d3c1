#include "mvcc/backend/engine/flush_notifier.h"

#include <algorithm>
#include <utility>

#include "mvcc/backend/status_convert.h"

namespace kvorum::mvcc {

void FlushNotifier::SetListener(std::function<void()> listener) {
  absl::MutexLock lock(&mutex_);
  listener_ = std::move(listener);
}

void FlushNotifier::SetFlushed(rocksdb::SequenceNumber last) {
  absl::MutexLock lock(&mutex_);
  last_flushed_ = std::max(last_flushed_, last);
}

uint64_t FlushNotifier::errors() const {
  absl::MutexLock lock(&mutex_);
  return errors_;
}

Status FlushNotifier::WaitForFlush(rocksdb::SequenceNumber last, uint64_t errors) {
  absl::MutexLock lock(&mutex_);
  const auto ended = [&]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    return last_flushed_ >= last || errors_ != errors;
  };
  mutex_.Await(absl::Condition(&ended));
  return last_flushed_ >= last ? absl::OkStatus() : last_error_;
}

void FlushNotifier::OnFlushCompleted(rocksdb::DB*, const rocksdb::FlushJobInfo& flush) {
  SetFlushed(flush.largest_seqno);
  MarkFlushed();
  absl::MutexLock lock(&mutex_);
  if (listener_) listener_();
}

void FlushNotifier::OnBackgroundError(rocksdb::BackgroundErrorReason, rocksdb::Status* error) {
  if (error->ok()) return;
  absl::MutexLock lock(&mutex_);
  ++errors_;
  last_error_ = FromRocksDb(*error);
}

}  // namespace kvorum::mvcc
