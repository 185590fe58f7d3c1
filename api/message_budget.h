#pragma once
// MessageBudget: what clients' messages hold of the memory together, from their first bytes until
// their calls are answered. Thread-safe.
//
// Only large ones count, so that the many small ones do not meet here.

#include <atomic>
#include <cstddef>

namespace kvorum::api {

class MessageBudget {
 public:
  // There is room for `bytes` of messages that have not arrived whole, if those that have leave it.
  explicit MessageBudget(size_t bytes) : bytes_(bytes) {}

  // False, and nothing is taken: there is no room.
  bool Take(size_t bytes) {
    if (taken_.fetch_add(bytes, std::memory_order_relaxed) + bytes <= bytes_) return true;
    GiveBack(bytes);
    return false;
  }
  // Like Take, for a client that already has `held` bytes. A client may have seven times as much as
  // is free, so that one client leaves an eighth of the budget to the others.
  bool TakeShare(size_t bytes, size_t held) {
    constexpr size_t kHeldPerFreeByte = 7;
    const size_t reserve = held / kHeldPerFreeByte;
    return (reserve < bytes || taken() + bytes + reserve <= bytes_) && Take(bytes);
  }
  // Whether or not there is room.
  void Add(size_t bytes) { taken_.fetch_add(bytes, std::memory_order_relaxed); }
  void GiveBack(size_t bytes) { taken_.fetch_sub(bytes, std::memory_order_relaxed); }
  size_t taken() const { return taken_.load(std::memory_order_relaxed); }
  // Returns true if more than three quarters are taken.
  bool scarce() const { return taken() > bytes_ - bytes_ / 4; }
  // Twice as much as there was room for is taken: nobody should send another large one.
  bool exhausted() const { return taken() > 2 * bytes_; }

 private:
  const size_t bytes_;
  std::atomic<size_t> taken_{0};
};

// Counts a message that has arrived whole, as long as this exists.
class WholeMessage {
 public:
  WholeMessage(MessageBudget* budget, size_t bytes)
      : budget_(*budget), bytes_(bytes < kLeastCounted ? 0 : bytes) {
    if (bytes_ > 0) budget_.Add(bytes_);
  }
  ~WholeMessage() {
    if (bytes_ > 0) budget_.GiveBack(bytes_);
  }
  WholeMessage(const WholeMessage&) = delete;
  WholeMessage& operator=(const WholeMessage&) = delete;

 private:
  static constexpr size_t kLeastCounted = 16 << 10;

  MessageBudget& budget_;
  const size_t bytes_;
};

// One connection's messages that have not arrived whole, or that no handler has taken.
// Its first bytes need no budget. One thread at a time.
class ConnectionMessages {
 public:
  // `budget` outlives this.
  ConnectionMessages(MessageBudget* budget, size_t own_bytes)
      : budget_(*budget), own_bytes_(own_bytes) {}
  ~ConnectionMessages() { budget_.GiveBack(taken_); }
  ConnectionMessages(const ConnectionMessages&) = delete;
  ConnectionMessages& operator=(const ConnectionMessages&) = delete;

  // False, and nothing is held: there is no room.
  bool Hold(size_t bytes);
  void LetGo(size_t bytes);
  size_t held() const { return held_; }

 private:
  MessageBudget& budget_;
  const size_t own_bytes_;
  size_t held_ = 0;
  size_t taken_ = 0;  // of it, from the budget
};

}  // namespace kvorum::api
