#pragma once
// ForwardingBackend forwards every call to another backend. A test overrides the methods it needs.

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "mvcc/backend/backend.h"

namespace kvorum::mvcc {

class ForwardingBackend : public Backend {
 public:
  explicit ForwardingBackend(std::unique_ptr<Backend> target) : target_(std::move(target)) {}

  Batch& batch() override { return target_->batch(); }
  Status Commit(const CommitPosition& position, const Counters& counters) override {
    return target_->Commit(position, counters);
  }
  int64_t TakeSizeDelta() override { return target_->TakeSizeDelta(); }
  StatusOr<std::optional<std::string>> Get(Bucket bucket, std::string_view key) override {
    return target_->Get(bucket, key);
  }
  std::vector<std::string> TryGet(Bucket bucket, std::span<const std::string> keys) override {
    return target_->TryGet(bucket, keys);
  }
  std::unique_ptr<Iterator> NewIterator(Bucket bucket, std::string_view first,
                                        std::string_view last, Reading reading) override {
    return target_->NewIterator(bucket, first, last, reading);
  }
  std::unique_ptr<Iterator> NewFullIterator() override { return target_->NewFullIterator(); }
  std::unique_ptr<Iterator> NewTwoPassIterator() override { return target_->NewTwoPassIterator(); }
  Status VisitHistory(const HistoryVisitor& visit) override { return target_->VisitHistory(visit); }
  StatusOr<Index> FlushedIndex() override { return target_->FlushedIndex(); }
  StatusOr<std::optional<std::string>> GetFlushed(Bucket bucket, std::string_view key) override {
    return target_->GetFlushed(bucket, key);
  }
  Status RequestFlush() override { return target_->RequestFlush(); }
  Status Flush() override { return target_->Flush(); }
  StatusOr<int64_t> BytesLeft() override { return target_->BytesLeft(); }
  void SetFlushListener(std::function<void()> listener) override {
    target_->SetFlushListener(std::move(listener));
  }
  void SetFlushBarrier(FlushBarrier barrier) override {
    target_->SetFlushBarrier(std::move(barrier));
  }
  void SetPurgeable(std::shared_ptr<const RevisionSet> dead) override {
    target_->SetPurgeable(std::move(dead));
  }
  StatusOr<PurgeResult> PurgeOneFile(double dead_share) override {
    return target_->PurgeOneFile(dead_share);
  }

 private:
  const std::unique_ptr<Backend> target_;
};

}  // namespace kvorum::mvcc
