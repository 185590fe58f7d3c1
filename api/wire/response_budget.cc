#include "api/wire/response_budget.h"

#include <absl/base/thread_annotations.h>
#include <absl/container/node_hash_map.h>
#include <absl/hash/hash.h>
#include <absl/synchronization/mutex.h>

#include <algorithm>
#include <atomic>
#include <list>
#include <utility>

#include "api/wire/page_blocks.h"
#include "base/sharded_counter.h"
#include "base/threads/sharded_mutex.h"

namespace kvorum::api {
namespace {

// Slices of at least this size are allocated from PageBlocks.
constexpr size_t kBlockFromBytes = 128 << 10;
constexpr int64_t kSharesPerBudget = 4;

bool IsBlock(size_t size) { return size >= kBlockFromBytes && size <= PageBlocks::kBlockBytes; }

}  // namespace

// The state of a budget. Slices are released under their connection's lock, so this class calls
// nothing but Timer, whose lock is a leaf.
//
// While no reservation waits, an operation concerns one account. It then holds `mutex_` as a
// reader, and the lock of the account's bucket. All other operations hold `mutex_` exclusively.
class ResponseBudget::Ledger {
 public:
  explicit Ledger(int64_t capacity)
      : capacity_(capacity), share_(capacity / kSharesPerBudget), pooled_(capacity) {}

  PageBlocks& blocks() { return blocks_; }

  bool Request(Reservation* reservation, int64_t bytes) {
    bool replaces = false;
    const auto grant = [&](Account& account) {
      replaces = reservation->granted_;
      Refund(account, reservation);
      reservation->bytes_ = bytes;
      return TryGrantConcurrently(account, reservation);
    };
    if (TryWithoutWaiters(reservation->client_, grant)) return true;

    ShardedWriterLock lock(&mutex_);
    Account& account = AccountOf(reservation->client_);
    replaces |= reservation->granted_;
    Withdraw(account, reservation);
    reservation->bytes_ = bytes;
    const bool first = replaces || account.waiting.empty();
    if (!first || !TryGrant(account, reservation)) {
      if (account.waiting.empty()) account.turn = turns_.insert(turns_.end(), &account);
      const auto place = first ? account.waiting.begin() : account.waiting.end();
      reservation->place_ = account.waiting.insert(place, reservation);
    }
    if (replaces) GrantWaiting();
    EraseIfIdle(reservation->client_);
    return reservation->granted_;
  }

  void Release(Reservation* reservation) {
    const auto refund = [&](Account& account) {
      Refund(account, reservation);
      return true;
    };
    if (TryWithoutWaiters(reservation->client_, refund)) return;

    ShardedWriterLock lock(&mutex_);
    Account& account = AccountOf(reservation->client_);
    if (reservation->granted_ && !account.waiting.empty()) {
      account.waiting.front()->was_next_ = false;  // The client is not stuck.
    }
    Withdraw(account, reservation);
    GrantWaiting();
    EraseIfIdle(reservation->client_);
  }

  // Charges `bytes` without waiting, or releases them if they are negative.
  void Adjust(const ClientIdentity* client, bool overdraft, int64_t bytes) {
    const auto book = [&](Account& account) {
      Book(account, overdraft, bytes);
      return true;
    };
    if (TryWithoutWaiters(client, book)) return;

    ShardedWriterLock lock(&mutex_);
    book(AccountOf(client));
    if (bytes < 0) GrantWaiting();
    EraseIfIdle(client);
  }

  void SetWindow(int64_t bytes) {
    ShardedWriterLock lock(&mutex_);
    window_ = bytes;
    GrantWaiting();
  }

  void WriteOffIfStuck(Reservation* reservation) {
    ShardedWriterLock lock(&mutex_);
    if (window_ == 0 || !reservation->place_) return;
    Account& account = AccountOf(reservation->client_);
    if (account.waiting.front() != reservation) return;
    if (!std::exchange(reservation->was_next_, true)) return;
    account.written_off = account.held;
    ++account.write_offs;
    GrantWaiting();
  }

  void MakeUrgent(Reservation* reservation) {
    ShardedWriterLock lock(&mutex_);
    if (!reservation->place_) return;
    reservation->urgent_ = true;
    std::list<Reservation*>& waiting = AccountOf(reservation->client_).waiting;
    waiting.splice(waiting.begin(), waiting, *reservation->place_);
    GrantWaiting();
  }

  bool IsGranted(const Reservation& reservation) {
    ShardedReaderLock lock(&mutex_);
    return reservation.granted_;
  }

  // Returns false, and sets no timer, if the reservation is granted.
  bool SetTimer(Reservation* reservation, EventLoop* loop, TimePoint until, Tag* tag) {
    ShardedWriterLock lock(&mutex_);
    if (reservation->granted_) return false;
    reservation->timer_.Set(loop, until, tag);
    return true;
  }

  int64_t held_bytes() {
    ShardedWriterLock lock(&mutex_);
    return pooled_.Sum() + overdrawn_.load();
  }

  Holders holders() {
    ShardedWriterLock lock(&mutex_);
    const bool contended = IsContended();
    Holders holders;
    for (size_t i = 0; i < kShards; ++i) {
      Bucket& bucket = buckets_[i];
      absl::MutexLock bucket_lock(&bucket.mutex);
      for (const auto& [client, account] : bucket.accounts) {
        if (account.held <= kSmallResponseBytes) continue;
        holders[client] = {
            .bytes = account.held, .at_share = account.held >= share_, .contended = contended};
      }
    }
    return holders;
  }

  bool IsBlocking(const ClientIdentity* client) {
    ShardedWriterLock lock(&mutex_);
    const Account& account = AccountOf(client);
    const bool blocking =
        account.held > kSmallResponseBytes && (!account.waiting.empty() || IsContended());
    EraseIfIdle(client);
    return blocking;
  }

 private:
  struct Account {
    bool idle() const { return held == 0 && waiting.empty(); }
    int64_t counted() const { return held - written_off; }

    int64_t held = 0;
    int64_t written_off = 0;  // The part of `held` that was granted before the last write-off.
    uint32_t write_offs = 0;
    std::list<Reservation*> waiting;
    std::list<Account*>::iterator turn;  // valid while `waiting` is not empty
  };
  struct Bucket {
    absl::Mutex mutex;
    absl::node_hash_map<const ClientIdentity*, Account> accounts ABSL_GUARDED_BY(mutex);
  };

  // Uses different hash bits than the buckets' hash tables.
  Bucket& BucketOf(const ClientIdentity* client) const {
    return buckets_[(uint64_t{absl::Hash<const ClientIdentity*>()(client)} >> 32) % kShards];
  }

  // Returns the result of `change(Account&)`, or false without calling it if a reservation waits.
  template <typename Change>
  bool TryWithoutWaiters(const ClientIdentity* client, const Change& change) {
    ShardedReaderLock lock(&mutex_);
    if (!turns_.empty()) return false;
    Bucket& bucket = BucketOf(client);
    absl::MutexLock bucket_lock(&bucket.mutex);
    const auto account = bucket.accounts.try_emplace(client).first;
    const bool done = change(account->second);
    if (account->second.idle()) bucket.accounts.erase(account);
    return done;
  }

  Account& AccountOf(const ClientIdentity* client) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    Bucket& bucket = BucketOf(client);
    absl::MutexLock lock(&bucket.mutex);
    return bucket.accounts[client];
  }

  void EraseIfIdle(const ClientIdentity* client) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    Bucket& bucket = BucketOf(client);
    absl::MutexLock lock(&bucket.mutex);
    const auto found = bucket.accounts.find(client);
    if (found->second.idle()) bucket.accounts.erase(found);
  }

  bool IsContended() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    const auto below_share = [this](const Account* account) { return account->held < share_; };
    return pooled_.Exceeds(capacity_) || std::any_of(turns_.begin(), turns_.end(), below_share);
  }

  void Book(Account& account, bool overdraft, int64_t bytes) {
    account.held += bytes;
    if (overdraft) {
      overdrawn_.fetch_add(bytes);
    } else {
      pooled_.Add(bytes);
    }
  }

  // These three express rules 4, 1 and 2 in the header.
  static bool IsGuaranteed(const Account& account, int64_t bytes) {
    return account.counted() < kSmallResponseBytes && bytes <= kSmallResponseBytes;
  }
  bool HoldsItsShare(const Account& account, const Reservation& next) const {
    if (window_ > 0 && account.counted() >= window_ && !next.urgent_) return true;
    if (window_ > 0 && next.bytes_ <= kSmallResponseBytes) return false;
    return account.held > 0 && account.held >= share_;
  }
  int64_t CapacityFor(int64_t bytes) const { return capacity_ - (bytes > share_ ? share_ : 0); }

  // Grants only a reservation that certainly fits. It is booked before the check, so that two
  // threads cannot both take the last bytes.
  bool TryGrantConcurrently(Account& account, Reservation* reservation) {
    const int64_t bytes = reservation->bytes_;
    const bool guaranteed = IsGuaranteed(account, bytes);
    if (!guaranteed && HoldsItsShare(account, *reservation)) return false;
    reservation->bytes_ahead_ = account.counted();
    reservation->write_offs_ = account.write_offs;
    Book(account, /*overdraft=*/false, bytes);
    reservation->granted_ = guaranteed || pooled_.UpperBound() <= CapacityFor(bytes);
    if (!reservation->granted_) Book(account, /*overdraft=*/false, -bytes);
    return reservation->granted_;
  }

  bool TryGrant(Account& account, Reservation* reservation) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    const int64_t bytes = reservation->bytes_;
    const bool guaranteed = IsGuaranteed(account, bytes);
    if (!guaranteed && HoldsItsShare(account, *reservation)) return false;
    reservation->bytes_ahead_ = account.counted();
    reservation->write_offs_ = account.write_offs;
    const bool fits = guaranteed || !pooled_.Exceeds(CapacityFor(bytes) - bytes);
    // The remainder of an overdraft is too small to evict its client for, so it must not block.
    if (!fits && overdrawn_.load() > kSmallResponseBytes) return false;
    reservation->granted_ = true;
    reservation->overdraft_ = !fits;
    Book(account, !fits, bytes);
    return true;
  }

  void GrantWaiting() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    for (auto turn = turns_.begin(); turn != turns_.end();) {
      Account& account = **turn;
      Reservation* const next = account.waiting.front();
      if (!TryGrant(account, next)) {
        ++turn;
        continue;
      }
      account.waiting.pop_front();
      next->place_.reset();
      next->timer_.Cancel();
      if (!account.waiting.empty()) account.turn = turns_.insert(turns_.end(), &account);
      turn = turns_.erase(turn);
    }
  }

  void Refund(Account& account, Reservation* reservation) {
    if (reservation->granted_) Book(account, reservation->overdraft_, -reservation->bytes_);
    if (reservation->granted_ && reservation->write_offs_ != account.write_offs) {
      account.written_off -= reservation->bytes_;
    }
    reservation->bytes_ = 0;
    reservation->granted_ = false;
    reservation->overdraft_ = false;
  }

  void Withdraw(Account& account, Reservation* reservation) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    Refund(account, reservation);
    if (!reservation->place_) return;
    account.waiting.erase(*std::exchange(reservation->place_, std::nullopt));
    if (account.waiting.empty()) turns_.erase(account.turn);
  }

  const int64_t capacity_;
  const int64_t share_;
  PageBlocks blocks_;
  ShardedMutex mutex_;
  int64_t window_ = 0;     // 0 if there is none; guarded by `mutex_`
  ShardedCounter pooled_;  // bytes that count against the capacity
  std::atomic<int64_t> overdrawn_ = 0;
  Sharded<Bucket> buckets_;                            // selected by client, not by thread
  std::list<Account*> turns_ ABSL_GUARDED_BY(mutex_);  // accounts with waiting reservations
};

// Takes bytes over from a reservation, and releases them when it is destroyed.
class ResponseBudget::Charge {
 public:
  Charge(Reservation* from, size_t bytes)
      : ledger_(from->ledger_),
        client_(from->client_),
        overdraft_(from->overdraft_),
        bytes_(static_cast<int64_t>(bytes)) {
    const int64_t reserved = std::min(from->bytes_, bytes_);
    from->bytes_ -= reserved;
    if (reserved < bytes_) ledger_->Adjust(client_, overdraft_, bytes_ - reserved);
  }
  Charge(const Charge&) = delete;
  ~Charge() { ledger_->Adjust(client_, overdraft_, -bytes_); }

  PageBlocks& blocks() const { return ledger_->blocks(); }

 private:
  const std::shared_ptr<Ledger> ledger_;
  const ClientIdentity* const client_;
  const bool overdraft_;
  const int64_t bytes_;
};

struct ResponseBudget::OwnedSlice {
  OwnedSlice(Reservation* from, size_t size)
      : charge(from, size),
        size(size),
        bytes(IsBlock(size) ? charge.blocks().Take() : new char[size]) {}
  ~OwnedSlice() {
    if (IsBlock(size)) {
      charge.blocks().Give(bytes);
    } else {
      delete[] bytes;
    }
  }

  const Charge charge;
  const size_t size;
  char* const bytes;
};

template <typename Bytes>
struct ResponseBudget::ChargedBytes {
  ChargedBytes(Reservation* from, Bytes held) : charge(from, held.size()), bytes(std::move(held)) {}

  static Slice MakeSlice(Reservation* from, Bytes held) {
    auto owner = std::make_shared<const ChargedBytes>(from, std::move(held));
    const std::string_view view = owner->bytes.view();
    return Slice(view, std::move(owner));
  }

  const Charge charge;
  const Bytes bytes;
};

ResponseBudget::ResponseBudget(int64_t capacity_bytes)
    : ledger_(std::make_shared<Ledger>(capacity_bytes)) {}

void ResponseBudget::SetWindow(int64_t bytes) { ledger_->SetWindow(bytes); }

int64_t ResponseBudget::held_bytes() const { return ledger_->held_bytes(); }

ResponseBudget::Holders ResponseBudget::holders() const { return ledger_->holders(); }

bool ResponseBudget::IsBlocking(const ClientIdentity* client) const {
  return ledger_->IsBlocking(client);
}

bool ResponseBudget::Reservation::Request(ResponseBudget* budget, int64_t bytes) {
  if (ledger_.get() != budget->ledger_.get()) {
    Release();
    ledger_ = budget->ledger_.local();
  }
  return ledger_->Request(this, bytes);
}

void ResponseBudget::Reservation::Force(ResponseBudget* budget) {
  Release();
  ledger_ = budget->ledger_.local();
  granted_ = true;
}

void ResponseBudget::Reservation::Release() {
  if (ledger_ != nullptr) std::exchange(ledger_, nullptr)->Release(this);
}

void ResponseBudget::Reservation::WriteOffIfStuck() { ledger_->WriteOffIfStuck(this); }

void ResponseBudget::Reservation::MakeUrgent() { ledger_->MakeUrgent(this); }

bool ResponseBudget::Reservation::granted() const {
  return ledger_ != nullptr && ledger_->IsGranted(*this);
}

// The coroutine may resume as soon as the timer is set, but await_resume waits for the lock.
bool ResponseBudget::Reservation::Awaiter::await_suspend(std::coroutine_handle<> self) {
  self_ = self;
  return reservation_.ledger_->SetTimer(&reservation_, loop_, until_, this);
}

Slice ResponseBudget::Reservation::NewSlice(size_t size, char** bytes) {
  auto owned = std::make_shared<const OwnedSlice>(this, size);
  *bytes = owned->bytes;
  const std::string_view view(owned->bytes, size);
  return Slice(view, std::move(owned));
}

Slice ResponseBudget::Reservation::ShareSlice(SharedBytes bytes) {
  return ChargedBytes<SharedBytes>::MakeSlice(this, std::move(bytes));
}

ByteBuffer ResponseBudget::Reservation::Attach(ByteBuffer message) {
  ByteBuffer charged;
  for (Slice& slice : message.TakeSlices()) {
    charged.Append(ChargedBytes<Slice>::MakeSlice(this, std::move(slice)));
  }
  return charged;
}

}  // namespace kvorum::api
