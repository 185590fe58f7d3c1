#include "api/services/contender.h"

#include <utility>

#include "api/services/key_watch.h"
#include "api/wire/errors.h"
#include "base/log/log.h"
#include "server/wait/txn_receipt.h"

namespace kvorum::api {

using etcdserverpb::TxnRequest;
using etcdserverpb::TxnResponse;
using server::Error;

namespace {

// Clients that retry during an outage leave one pending cleanup per attempt. These constants limit
// them to about 8,000 with short names.
constexpr size_t kMaxCleanupBytes = 64 << 20;
constexpr size_t kCleanupOverheadBytes = 8 << 10;
constexpr size_t kKeyCopiesPerCleanup = 8;
constexpr size_t kLoggedKeyBytes = 256;
// A member that applies no entries cannot confirm its cleanup, so it repeats that only rarely.
constexpr Duration kUnconfirmedCleanupInterval = std::chrono::seconds(10);

// Alarms and concurrent auth changes delay a cleanup, too.
bool DelaysCleanup(Error error) {
  return IsTransient(error) || error == Error::kNoSpace || error == Error::kCorrupt ||
         error == Error::kAuthOldRevision || error == Error::kUserEmpty;
}

mvcc::WatchCreate DeletionsOf(const std::string& key, int64_t start_revision) {
  mvcc::WatchCreate create;
  create.key = key;
  create.start_revision = Revision(start_revision);
  create.no_put = true;
  return create;
}

}  // namespace

Task<grpc::Status> Contender::Acquire(int64_t lease, std::optional<std::string> value) {
  lease_ = lease;
  Error error = co_await waiters_.EnsureLease(&lease_);
  if (error != Error::kOk) co_return WaiterQueueStatus(error);
  key_ = waiters_.KeyOf(lease_);
  shared_ = state_.keys.Get(key_);
  bool is_first = false;
  error = co_await Enter(std::move(value), &is_first);
  if (error == Error::kOk && !is_first) {
    // A member that applies no entries would miss its turn, and so block all later contenders.
    call_.is_watch = true;
    error = co_await AwaitTurn();
    call_.is_watch = false;
  }
  timed_out_ = IsTimeout(error);
  if (error != Error::kKeyNotFound) co_return waiters_.StatusOfWrite(error);
  if (IsCurrentGeneration()) shared_->removable = false;
  co_return WaiterQueueStatus(key_lost_text_);
}

// ---- Joining the queue --------------------------------------------------------------------------

Task<Error> Contender::Enter(std::optional<std::string> value, bool* is_first) {
  KeyedLock::Guard guard(state_.key_locks, key_, call_.loop());
  co_await guard.Lock();
  for (;;) {
    etcdserverpb::PutRequest put;
    if (value) put.set_value(*value);
    put.set_lease(lease_);
    TxnRequest txn = PutIfCreatedAt(0, std::move(put));
    txn.add_failure()->mutable_request_range()->set_key(key_);
    *txn.add_failure() = txn.success(1);
    TxnResponse entered;
    Error error = co_await Write(std::move(txn), &entered);
    if (error != Error::kOk) co_return error;
    entry_header_ = turn_header_ = entered.header();
    if (!entered.succeeded()) {
      const mvccpb::KeyValue& existing = entered.responses(0).response_range().kvs(0);
      Join(existing.create_revision());
      if (IsFirstIn(entered) && shared_->written_revision != existing.mod_revision()) {
        shared_->removable = false;
      }
      error = co_await Claim(existing, value);
    }
    if (error != Error::kKeyNotFound) {
      *is_first = IsFirstIn(entered);
      co_return error;
    }
    // The cleanup of an earlier attempt on another member has just removed the key.
    Leave();
    create_revision_ = 0;
  }
}

Task<Error> Contender::Claim(const mvccpb::KeyValue& kv, const std::optional<std::string>& value) {
  etcdserverpb::PutRequest put;
  if (value && *value != kv.value()) {
    put.set_value(*value);
    put.set_lease(lease_);
  } else if ((shared_->written_revision == kv.mod_revision() && !shared_->removal_proposed) ||
             IsSingleMember()) {
    co_return Error::kOk;
  } else {
    put.set_ignore_value(true);
    put.set_ignore_lease(true);
  }
  TxnResponse response;
  const Error error = co_await Write(PutIfCreatedAt(create_revision_, std::move(put)), &response);
  co_return error == Error::kOk && !response.succeeded() ? Error::kKeyNotFound : error;
}

TxnRequest Contender::PutIfCreatedAt(int64_t create_revision, etcdserverpb::PutRequest put) const {
  TxnRequest txn;
  *txn.add_compare() = CreatedAt(key_, create_revision);
  put.set_key(key_);
  *txn.add_success()->mutable_request_put() = std::move(put);
  *txn.add_success()->mutable_request_range() =
      waiters_.FirstInOrder(etcdserverpb::RangeRequest::ASCEND);
  return txn;
}

Task<Error> Contender::Write(TxnRequest txn, TxnResponse* response) {
  const auto receipt = std::make_shared<server::TxnReceipt>();
  const Error error = co_await waiters_.Txn(std::move(txn), response, receipt);
  if (error == Error::kOk && response->succeeded()) RecordWrite(*response);
  if (IsTimeout(error) || error == Error::kNoSpace) unresolved_write_ = receipt;
  co_return error;
}

void Contender::RecordWrite(const TxnResponse& response) {
  const int64_t revision = response.header().revision();
  const bool created = create_revision_ == 0;
  if (created) Join(revision);
  if (!IsCurrentGeneration()) return;
  if (!created && IsFirstIn(response)) shared_->removable = false;
  // A late receipt does not invalidate the pending removal of a newer write.
  if (revision <= shared_->written_revision) return;
  shared_->written_revision = revision;
  shared_->removal_proposed = false;
}

bool Contender::IsFirstIn(const TxnResponse& response) const {
  return response.responses(1).response_range().kvs(0).create_revision() == create_revision_;
}

void Contender::Join(int64_t create_revision) {
  create_revision_ = create_revision;
  if (create_revision > shared_->create_revision) *shared_ = {.create_revision = create_revision};
  joined_ = IsCurrentGeneration();
  if (joined_) ++shared_->calls;
}

void Contender::Leave() {
  if (std::exchange(joined_, false) && IsCurrentGeneration()) --shared_->calls;
}

bool Contender::IsCurrentGeneration() const {
  return create_revision_ != 0 && create_revision_ == shared_->create_revision;
}

// ---- Waiting ------------------------------------------------------------------------------------

Task<Error> Contender::AwaitTurn() {
  waiters_.BeginWaiting(key_);
  Backoff backoff;
  for (;;) {
    FoundKey predecessor;
    Error error = co_await TryTakeTurn(&predecessor);
    if (IsTransient(error) || error == Error::kAuthOldRevision) {
      co_await Sleep(call_.loop(), backoff.Next(kWaiterBackoff));
      continue;
    }
    if (error != Error::kOk || !predecessor.kv) co_return error;
    // Each departure wakes only the next contender.
    KeyWatch watch(&call_, state_.services);
    watch.Add(DeletionsOf(predecessor.kv->key(), predecessor.revision + 1));
    watch.Add(DeletionsOf(key_, predecessor.revision + 1));
    mvcc::WatchResponse deletions;
    error = co_await watch.Next(&deletions);
    if (error != Error::kOk && error != Error::kCompacted) co_return error;
  }
}

// Returns kOk with an empty `predecessor` if the RPC has acquired. A predecessor cannot reappear,
// so only the read of the own key has to be linearizable.
Task<Error> Contender::TryTakeTurn(FoundKey* predecessor) {
  Error error = co_await waiters_.ReadPredecessor(create_revision_, predecessor);
  if (error == Error::kOk && !predecessor->kv) error = co_await waiters_.BeginLinearizableRead();
  FoundKey own;
  if (error == Error::kOk) error = co_await waiters_.ReadKey(key_, &own);
  if (error != Error::kOk) co_return error;
  if (!own.kv || own.kv->create_revision() != create_revision_) co_return Error::kKeyNotFound;
  if (predecessor->kv) co_return Error::kOk;
  turn_header_ = waiters_.HeaderAt(own.revision);
  KeyedLock::Guard guard(state_.key_locks, key_, call_.loop());
  co_await guard.Lock();
  if (!IsCurrentGeneration()) co_return Error::kKeyNotFound;
  const std::optional<std::string> same_value;
  co_return co_await Claim(*own.kv, same_value);
}

// ---- Cleanup ------------------------------------------------------------------------------------

Task<grpc::Status> Contender::Finish(grpc::Status status) {
  if (shared_ == nullptr) co_return status;
  if (status.ok()) {
    if (IsCurrentGeneration()) shared_->removable = false;
    Leave();
    co_return status;
  }
  if (timed_out_) call_.Stop(status);
  const size_t bytes = kCleanupOverheadBytes + kKeyCopiesPerCleanup * key_.size();
  state_.cleanup_bytes += bytes;
  Backoff backoff;
  Error error = co_await TryCleanUp();
  while (DelaysCleanup(error) && !state_.stopped && state_.cleanup_bytes <= kMaxCleanupBytes) {
    call_.Stop(status);
    const TimePoint unconfirmed_until = SystemClock().Now() + kUnconfirmedCleanupInterval;
    do {
      co_await Sleep(call_.loop(), backoff.Next(kWaiterBackoff));
    } while (IsTimeout(error) && WatchRefusal(*state_.services.server) != Error::kOk &&
             SystemClock().Now() < unconfirmed_until && !state_.stopped);
    error = co_await TryCleanUp();
  }
  state_.cleanup_bytes -= bytes;
  Leave();
  if (error != Error::kOk) {
    LOG_WARN("failed to remove the key of a lock or election waiter; it expires with its lease",
             {"key", key_.substr(0, kLoggedKeyBytes)}, {"error", ToStatus(error).error_message()});
  }
  co_return status;
}

Task<Error> Contender::TryCleanUp() {
  if (unresolved_write_ != nullptr) {
    // Once this txn, which deletes nothing, is applied, the earlier write is applied or lost.
    const Error error = co_await waiters_.CleanupTxn(DeleteIf(CreatedAt(key_, -1), key_));
    if (error != Error::kOk) co_return error;
  }
  const Error error = co_await TryRemoveKey();
  if (error != Error::kOk) co_return error;
  co_return co_await waiters_.RevokeUnusedLease();
}

Task<Error> Contender::TryRemoveKey() {
  KeyedLock::Guard guard(state_.key_locks, key_, call_.loop());
  co_await guard.Lock();
  if (const auto receipt = std::exchange(unresolved_write_, nullptr)) {
    if (const std::optional<TxnResponse> response = receipt->response()) RecordWrite(*response);
  }
  Leave();
  if (!IsCurrentGeneration() || shared_->calls > 0 || !shared_->removable) co_return Error::kOk;
  etcdserverpb::Compare condition = CreatedAt(key_, create_revision_);
  if (!IsSingleMember()) {
    if (shared_->written_revision == 0) co_return Error::kOk;
    condition.set_target(etcdserverpb::Compare::MOD);
    condition.set_mod_revision(shared_->written_revision);
  }
  shared_->removal_proposed = true;
  co_return co_await waiters_.CleanupTxn(DeleteIf(std::move(condition), key_));
}

}  // namespace kvorum::api
