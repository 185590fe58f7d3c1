#pragma once
// ResponseBudget bounds the memory of responses, from before their rows are read until the socket
// has accepted them, and divides that memory among clients. A client is one gRPC connection,
// or all JSON requests from one host.
//
// A request reserves its whole size before it reads, so it never waits while it holds memory. The
// slices of the response then take over the reservation and release it as they are sent.
//
// A reservation is granted by these rules:
//   1. A client that holds its share, a quarter of the capacity, waits for its own responses.
//   2. Otherwise the reservation must fit the capacity. If it is larger than a share, it must also
//      leave a share free.
//   3. One reservation at a time that does not fit is granted as an overdraft, which does not count
//      against the capacity. A response of any size is therefore served eventually, and a slow
//      client that receives it does not block smaller responses.
//   4. A client that holds less than kSmallResponseBytes can always reserve that much.
// The reservations of one client are granted in order, and waiting clients take turns.
//
// The budget of writes also has a window. A client that holds that much waits, and rule 1 then
// applies only to reservations above kSmallResponseBytes. An urgent reservation ignores the window.
//
// Thread-safe. While no reservation waits and the budget is far from exhausted, the requests of
// different clients share no lock. Slices may outlive the budget.

#include <absl/container/flat_hash_map.h>

#include <coroutine>
#include <cstdint>
#include <list>
#include <memory>
#include <optional>

#include "api/async/event_loop.h"
#include "api/wire/byte_buffer.h"
#include "base/bytes.h"
#include "base/sharded.h"

namespace kvorum::api {

struct ClientIdentity;

// Responses up to this size need no charge here, because the session charges the budget of calls.
inline constexpr int64_t kUnchargedBytes = 64 << 10;
// Reservations up to this size never wait for another client's responses.
inline constexpr int64_t kSmallResponseBytes = kUnchargedBytes;

class ResponseBudget {
 public:
  class Reservation;

  struct Holding {
    int64_t bytes = 0;
    bool at_share = false;
    // The budget is exhausted: a client below its share waits, or the capacity is exceeded.
    bool contended = false;
  };
  using Holders = absl::flat_hash_map<const ClientIdentity*, Holding>;

  explicit ResponseBudget(int64_t capacity_bytes);

  // REQUIRES: `bytes` is at least kSmallResponseBytes, and no slices are charged to this budget.
  void SetWindow(int64_t bytes);

  int64_t held_bytes() const;
  // Returns the clients that hold more than kSmallResponseBytes.
  Holders holders() const;
  // Returns true if `client` holds memory that a waiting reservation needs, even one of its own.
  bool IsBlocking(const ClientIdentity* client) const;

 private:
  class Ledger;
  class Charge;
  struct OwnedSlice;
  template <typename Bytes>
  struct ChargedBytes;

  const ShardedPtr<Ledger> ledger_;
};

// One response's claim on a budget. One thread at a time may use it.
class ResponseBudget::Reservation {
 public:
  // `client` is only used as a key.
  explicit Reservation(const ClientIdentity* client) : client_(client) {}
  Reservation(const Reservation&) = delete;
  ~Reservation() { Release(); }

  // Replaces this reservation by one of `bytes`. Returns true if it is granted, and otherwise
  // queues it. If it replaces a granted reservation of the same budget, it precedes the client's
  // other queued reservations.
  bool Request(ResponseBudget* budget, int64_t bytes);
  // Binds an empty reservation to `budget` without waiting, for a response that already exists.
  void Force(ResponseBudget* budget);
  // Leaves the queue, and releases the bytes that no slice has taken over.
  void Release();

  // Call this periodically while the reservation waits. If it has been its client's next one since
  // the previous call, and the client has released nothing, the client's granted reservations no
  // longer count against the window.
  void WriteOffIfStuck();
  // If this reservation is queued, makes it urgent and its client's next one.
  void MakeUrgent();

  bool granted() const;
  // These two require granted(). They return the size, and the client's use of the window before.
  int64_t bytes() const { return bytes_; }
  int64_t bytes_ahead() const { return bytes_ahead_; }
  // REQUIRES: a preceding Request.
  // Suspends until the reservation is granted or `until` has passed, and then resumes on `loop`.
  // Does not suspend if it is granted already. The result of co_await is granted().
  auto Wait(EventLoop* loop, TimePoint until) { return Awaiter(this, loop, until); }

  // These three require granted(). They charge bytes beyond the reservation without waiting.
  // Returns a charged slice of `size` bytes, which the caller fills through *bytes.
  Slice NewSlice(size_t size, char** bytes);
  // Returns a charged slice that refers to `bytes` without copying them.
  Slice ShareSlice(SharedBytes bytes);
  // Returns `message` with its slices charged.
  ByteBuffer Attach(ByteBuffer message);

 private:
  friend class Ledger;
  friend class Charge;

  class Awaiter final : public Tag {
   public:
    Awaiter(Reservation* reservation, EventLoop* loop, TimePoint until)
        : reservation_(*reservation), loop_(loop), until_(until) {}
    Awaiter(const Awaiter&) = delete;

    bool await_ready() const noexcept { return false; }
    bool await_suspend(std::coroutine_handle<> self);
    bool await_resume() const { return reservation_.granted(); }
    void Complete(bool /*ok*/) override { self_.resume(); }

   private:
    Reservation& reservation_;
    EventLoop* const loop_;
    const TimePoint until_;
    std::coroutine_handle<> self_;
  };

  const ClientIdentity* const client_;
  std::shared_ptr<Ledger> ledger_;

  // The ledger's lock guards these while the reservation is queued.
  int64_t bytes_ = 0;  // requested, or granted and not yet taken over by a slice
  int64_t bytes_ahead_ = 0;
  uint32_t write_offs_ = 0;  // The account's count at the time of the grant.
  bool was_next_ = false;
  bool urgent_ = false;
  bool granted_ = false;
  bool overdraft_ = false;
  std::optional<std::list<Reservation*>::iterator> place_;  // in the client's queue
  Timer timer_;                                             // cancelled to wake the waiter
};

}  // namespace kvorum::api
