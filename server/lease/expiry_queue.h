#pragma once
// ExpiryQueue orders leases by the time at which they must next be checked, earliest first.
//
// It is a binary heap with at most one live entry per lease. A renewal does not update the heap.
// Instead, the entry is checked at its old time and pushed again with the new one. Keeping a lease
// alive therefore costs one pop and one push per TTL, however often it is renewed.
//
// Example with a TTL of 10: a grant at time 0 sets the expiry and the entry to 10. Renewals at 4
// and 8 move the expiry to 18 and leave the entry at 10. At 10 the entry is popped and pushed again
// as 18.

#include <algorithm>
#include <functional>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "base/types.h"

namespace kvorum::server {

// Not thread-safe.
class ExpiryQueue {
 public:
  struct Entry {
    TimePoint time;
    LeaseId id;
    friend bool operator>(const Entry& a, const Entry& b) {
      return a.time != b.time ? a.time > b.time : a.id > b.id;
    }
    friend bool operator<(const Entry& a, const Entry& b) { return b > a; }
  };

  void Push(TimePoint time, LeaseId id) {
    entries_.push_back({time, id});
    std::push_heap(entries_.begin(), entries_.end(), std::greater<>());
  }
  // REQUIRES for front and Pop: the queue is not empty.
  const Entry& front() const { return entries_.front(); }
  Entry Pop() {
    std::pop_heap(entries_.begin(), entries_.end(), std::greater<>());
    const Entry entry = entries_.back();
    entries_.pop_back();
    return entry;
  }

  // Replaces all entries in linear time.
  void Assign(std::vector<Entry> entries) {
    entries_ = std::move(entries);
    std::make_heap(entries_.begin(), entries_.end(), std::greater<>());
  }

  bool empty() const { return entries_.empty(); }
  size_t size() const { return entries_.size(); }

 private:
  std::vector<Entry> entries_;
};

}  // namespace kvorum::server
