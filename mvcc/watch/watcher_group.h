#pragma once
// WatcherGroup finds the watchers that match a key. It indexes single keys in a hash map and ranges
// in an interval tree, so the cost of an event depends on the matches rather than on the number of
// watchers.
//
// The group does not own its watchers, and a watcher is in at most one group. Not thread-safe.
// Follows etcd server/storage/mvcc/watcher_group.go.

#include <functional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "mvcc/watch/interval_tree.h"
#include "mvcc/watch/watcher.h"

namespace kvorum::mvcc {

class WatcherGroup {
 public:
  // REQUIRES: `watcher` is not in any group.
  void Add(Watcher* watcher);
  // REQUIRES: `watcher` is in this group.
  void Remove(Watcher* watcher);

  // Calls `visit(Watcher&)` for every watcher whose range covers `key`. `visit` must not change the
  // group.
  template <typename Visitor>
  void ForEachMatching(std::string_view key, Visitor&& visit) {
    if (auto it = keys_.find(key); it != keys_.end()) {
      for (Watcher* watcher : it->second) visit(*watcher);
    }
    ranges_.ForEachCovering(key, [&](std::vector<Watcher*>& watchers) {
      for (Watcher* watcher : watchers) visit(*watcher);
    });
  }

  // Calls `visit(Watcher&)` for every watcher. `visit` must not change the group.
  template <typename Visitor>
  void ForEach(Visitor&& visit) {
    for (auto& [key, watchers] : keys_) {
      for (Watcher* watcher : watchers) visit(*watcher);
    }
    ranges_.ForEach([&](std::vector<Watcher*>& watchers) {
      for (Watcher* watcher : watchers) visit(*watcher);
    });
  }

  size_t size() const { return size_; }

 private:
  struct Hash {
    using is_transparent = void;
    size_t operator()(std::string_view s) const { return std::hash<std::string_view>()(s); }
  };
  using Watchers = std::vector<Watcher*>;

  // The map must be node-based, because Watcher::siblings points into it.
  std::unordered_map<std::string, Watchers, Hash, std::equal_to<>> keys_;
  IntervalTree<Watchers> ranges_;
  size_t size_ = 0;
};

}  // namespace kvorum::mvcc
