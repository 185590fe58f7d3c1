#pragma once
// A string-keyed map that keeps its entries in least-recently-used order, so that idle entries can
// be found without a search.
//
// Find and Mark may run concurrently under a reader lock. The other methods are not thread-safe.

#include <atomic>
#include <cstddef>
#include <list>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>

namespace kvorum::server {

template <typename Value>
class LruMap {
 public:
  struct Entry {
    Entry(std::string key, Value value) : first(std::move(key)), second(std::move(value)) {}

    const std::string first;  // The key, as in a std::map.
    Value second;
    std::atomic<bool> marked = false;
  };
  using iterator = typename std::list<Entry>::iterator;

  size_t size() const { return entries_.size(); }
  bool empty() const { return entries_.empty(); }
  // Iteration goes from oldest to newest. An iterator stays valid until its entry is erased.
  iterator begin() { return entries_.begin(); }
  iterator end() { return entries_.end(); }

  // Returns end() if the key is absent. Does not count as a use.
  iterator Find(std::string_view key) {
    const auto it = places_.find(key);
    return it == places_.end() ? entries_.end() : it->second;
  }
  // Makes `entry` the most recently used.
  void Use(iterator entry) { entries_.splice(entries_.end(), entries_, entry); }
  // Records a use without reordering, and without a write if the entry is already marked.
  void Mark(iterator entry) {
    if (!entry->marked.load(std::memory_order_relaxed)) entry->marked.store(true);
  }
  // If `entry` is marked, clears the mark, calls Use and returns true.
  bool UseIfMarked(iterator entry) {
    if (!entry->marked.exchange(false)) return false;
    Use(entry);
    return true;
  }
  // Returns the oldest entry that has no mark, as the CLOCK algorithm does. REQUIRES: !empty().
  iterator NextToEvict() {
    while (UseIfMarked(begin())) {
    }
    return begin();
  }

  // Inserts an entry as the most recently used. REQUIRES: the key is absent.
  iterator Insert(std::string key, Value value) {
    const iterator entry = entries_.emplace(entries_.end(), std::move(key), std::move(value));
    places_.emplace(entry->first, entry);
    return entry;
  }

  // Erases `entry` and returns the next one.
  iterator Erase(iterator entry) {
    places_.erase(entry->first);
    return entries_.erase(entry);
  }
  void Clear() {
    places_.clear();
    entries_.clear();
  }

 private:
  std::list<Entry> entries_;
  // The keys point into `entries_`, whose nodes never move.
  std::unordered_map<std::string_view, iterator> places_;
};

}  // namespace kvorum::server
