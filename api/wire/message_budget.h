#pragma once
// MessageBudget accounts for the memory of all client messages, from their first byte until their
// RPC is answered. Only large messages are counted. Another instance, the budget of calls, accounts
// for every open RPC, and the JSON gateway has one for its incomplete request bodies.
//
// Unlike ResponseBudget, it rejects instead of waiting, because partial messages already hold
// memory and could wait for each other forever.
//
// Thread-safe. Far from the limit, threads rarely write a shared cache line.

#include <cstddef>
#include <cstdint>

#include "base/sharded_counter.h"

namespace kvorum::api {

class MessageBudget {
 public:
  // `bytes` limits the partially received messages, less what complete messages currently use.
  explicit MessageBudget(size_t bytes) : bytes_(Signed(bytes)), taken_(bytes_) {}

  // Reserves `bytes`. Returns false, and reserves nothing, if that would exceed the budget.
  bool Take(size_t bytes) {
    Add(bytes);
    if (!taken_.Exceeds(bytes_)) return true;
    GiveBack(bytes);
    return false;
  }
  // Like Take, for a client that already has `held` bytes. A client may have seven times as much as
  // is free, so that one client leaves an eighth of the budget to the others.
  bool TakeShare(size_t bytes, size_t held) {
    constexpr size_t kHeldPerFreeByte = 7;
    const size_t reserve = held / kHeldPerFreeByte;
    return (reserve < bytes || !taken_.Exceeds(bytes_ - Signed(bytes + reserve))) && Take(bytes);
  }
  // Charges `bytes` even if that exceeds the budget.
  void Add(size_t bytes) { taken_.Add(Signed(bytes)); }
  void GiveBack(size_t bytes) { taken_.Add(-Signed(bytes)); }
  size_t taken() const { return static_cast<size_t>(taken_.Sum()); }
  // Returns true if more than three quarters are taken.
  bool scarce() const { return taken_.Exceeds(bytes_ - bytes_ / 4); }
  // Returns true if more than twice the budget is in use. No further large message should be
  // accepted.
  bool exhausted() const { return taken_.Exceeds(2 * bytes_); }

 private:
  static int64_t Signed(size_t bytes) { return static_cast<int64_t>(bytes); }

  const int64_t bytes_;
  ShardedCounter taken_;
};

// Charges a fully received message to the budget for the lifetime of this object.
class WholeMessage {
 public:
  WholeMessage(MessageBudget* budget, size_t bytes)
      : budget_(*budget), bytes_(bytes < kMinCounted ? 0 : bytes) {
    if (bytes_ > 0) budget_.Add(bytes_);
  }
  ~WholeMessage() {
    if (bytes_ > 0) budget_.GiveBack(bytes_);
  }
  WholeMessage(const WholeMessage&) = delete;
  WholeMessage& operator=(const WholeMessage&) = delete;

 private:
  static constexpr size_t kMinCounted = 16 << 10;

  MessageBudget& budget_;
  const size_t bytes_;
};

// Charges a message that is still arriving to the budget, for the lifetime of this object.
class PartialMessage {
 public:
  explicit PartialMessage(MessageBudget* budget) : budget_(*budget) {}
  ~PartialMessage() { Resize(0); }
  PartialMessage(const PartialMessage&) = delete;
  PartialMessage& operator=(const PartialMessage&) = delete;

  // Sets the charge to `bytes`. Returns false, and changes nothing, if the budget is too small.
  bool Resize(size_t bytes) {
    if (bytes > bytes_ && !budget_.Take(bytes - bytes_)) return false;
    if (bytes < bytes_) budget_.GiveBack(bytes_ - bytes);
    bytes_ = bytes;
    return true;
  }

 private:
  MessageBudget& budget_;
  size_t bytes_ = 0;
};

// Accounts for one connection's messages that are incomplete or not yet consumed by a handler. The
// first `own_bytes` are not charged to the shared budget. Not thread-safe.
class ConnectionMessages {
 public:
  // `budget` must outlive this object.
  ConnectionMessages(MessageBudget* budget, size_t own_bytes)
      : budget_(*budget), own_bytes_(own_bytes) {}
  ~ConnectionMessages() { budget_.GiveBack(taken_); }
  ConnectionMessages(const ConnectionMessages&) = delete;
  ConnectionMessages& operator=(const ConnectionMessages&) = delete;

  // Reserves `bytes`. Returns false, and reserves nothing, if the budget is exhausted.
  bool Hold(size_t bytes);
  void LetGo(size_t bytes);
  size_t held() const { return held_; }

 private:
  MessageBudget& budget_;
  const size_t own_bytes_;
  size_t held_ = 0;
  size_t taken_ = 0;  // Bytes reserved from `budget_`.
};

}  // namespace kvorum::api
