#include "server/calls/local_reads.h"

#include <memory>
#include <utility>

#include "base/log/log.h"
#include "server/apply/range.h"
#include "server/apply/txn.h"
#include "server/exit_on_corruption.h"
#include "server/metrics.h"

namespace kvorum::server {
namespace {

// Unread cached records are evicted within twice this interval. The allocator keeps their pages for
// another 10 s, and the goal is to return the memory of a range read within 30 s.
constexpr Duration kForgetInterval = std::chrono::seconds(7);

class RangeMeter {
 public:
  void Count(bool success) const { CountRange(success, std::chrono::steady_clock::now() - begin_); }

 private:
  const TimePoint begin_ = std::chrono::steady_clock::now();
};

auto RangesOf(const mvcc::Store& store) {
  return [&store](const mvcc::KeyRange& range, const mvcc::RangeOptions& options) {
    return store.Range(range, options);
  };
}

}  // namespace

Error OnReadFault(const Status& status) {
  ExitIfStoreDamaged(status);
  LOG_ERROR("failed to read the backend", {"error", status});
  return Error::kInternal;
}

Error LocalReads::Range(const etcdserverpb::RangeRequest& request, RangeResult* result) {
  const std::shared_ptr<mvcc::Store> store = store_.GetReadable();
  if (store == nullptr) return Error::kRebuilding;
  const auto read = [&](const mvcc::KeyRange& range, const mvcc::RangeOptions& options) {
    return page_counts_.Range(RangesOf(*store), range, options);
  };
  const RangeMeter meter;
  const StatusOr<Error> error = ExecuteRange(request, read, result);
  meter.Count(error.ok() && *error == Error::kOk);
  return error.ok() ? *error : OnReadFault(error.status());
}

std::optional<Error> LocalReads::RangeInMemory(const etcdserverpb::RangeRequest& request,
                                               RangeResult* result) {
  const std::shared_ptr<mvcc::Store> store = store_.GetReadable();
  if (store == nullptr) return Error::kRebuilding;
  const RangeMeter meter;
  std::optional<mvcc::RangeResult> found = store->TryRangeInMemory(
      {.key = request.key(), .end = request.range_end()}, StoreOptionsOf(request));
  if (!found) return std::nullopt;
  const Error error = FromStore(found->error);
  if (error == Error::kOk) FinishRange(request, *std::move(found), result);
  meter.Count(error == Error::kOk);
  return error;
}

Error LocalReads::RangeChunk(const etcdserverpb::RangeRequest& request, bool with_count,
                             RangeResult* result) {
  const std::shared_ptr<mvcc::Store> store = store_.GetReadable();
  if (store == nullptr) return Error::kRebuilding;
  const auto read = [&](const mvcc::KeyRange& range, mvcc::RangeOptions options) {
    options.uncounted = !with_count;
    return page_counts_.Range(RangesOf(*store), range, options);
  };
  const StatusOr<Error> error = ExecuteRange(request, read, result);
  return error.ok() ? *error : OnReadFault(error.status());
}

std::optional<mvcc::RangeSize> LocalReads::MeasureRange(const mvcc::KeyRange& range,
                                                        const mvcc::RangeOptions& options,
                                                        int64_t max_keys) {
  const std::shared_ptr<mvcc::Store> store = store_.GetReadable();
  if (store == nullptr) return mvcc::RangeSize();
  return store->MeasureRange(range, options, max_keys);
}

Error LocalReads::ReadOnlyTxn(const etcdserverpb::TxnRequest& request,
                              etcdserverpb::TxnResponse* response) {
  const std::shared_ptr<mvcc::Store> store = store_.GetReadable();
  if (store == nullptr) return Error::kRebuilding;
  const StatusOr<Error> error = ReadTxn(request, *store, response);
  return error.ok() ? *error : OnReadFault(error.status());
}

std::optional<Error> LocalReads::ReadOnlyTxnInMemory(const etcdserverpb::TxnRequest& request,
                                                     etcdserverpb::TxnResponse* response) {
  const std::shared_ptr<mvcc::Store> store = store_.GetReadable();
  if (store == nullptr) return Error::kRebuilding;
  return ReadTxnInMemory(request, *store, response);
}

Error LocalReads::HashKv(Revision revision, etcdserverpb::HashKVResponse* response) {
  const std::shared_ptr<mvcc::Store> store = store_.GetReadable();
  if (store == nullptr) return Error::kRebuilding;
  const StatusOr<mvcc::HashKvResult> hash = store->HashKv(revision);
  if (!hash.ok()) return OnReadFault(hash.status());
  if (hash->error != mvcc::Error::kNone) return FromStore(hash->error);
  response->mutable_header()->set_revision(hash->current.value());
  response->set_hash(hash->hash);
  response->set_hash_revision(hash->hashed.value());
  response->set_compact_revision(hash->compacted.value());
  return Error::kOk;
}

Error LocalReads::Hash(etcdserverpb::HashResponse* response) {
  const std::shared_ptr<mvcc::Store> store = store_.GetReadable();
  if (store == nullptr) return Error::kRebuilding;
  const StatusOr<mvcc::HashResult> hash = store->Hash();
  if (!hash.ok()) return OnReadFault(hash.status());
  response->mutable_header()->set_revision(hash->current.value());
  response->set_hash(hash->hash);
  return Error::kOk;
}

TimePoint LocalReads::Step(TimePoint now) {
  store_->ForgetUnread();
  return now + kForgetInterval;
}

}  // namespace kvorum::server
