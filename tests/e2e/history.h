#pragma once
// Records acknowledged writes and checks a member's history against them.
//
// Every acknowledged write is recorded in Acknowledged. After a crash, a watch reads the member's
// whole history since the last compaction. Compare() then checks that each acknowledged write has
// its revision and value, that transactions are atomic, and that revisions have no gaps.

#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <map>
#include <mutex>
#include <string>
#include <vector>

#include "proto/rpc.grpc.pb.h"

namespace kvorum::e2e {

// The change to one key in one revision. `value` is empty for a deletion.
struct Change {
  std::string value;
  bool deleted = false;
  friend bool operator==(const Change&, const Change&) = default;
};
using Changes = std::map<std::string, Change>;

// The writes acknowledged to clients, keyed by revision. Thread-safe.
class Acknowledged {
 public:
  void Record(int64_t revision, Changes changes);
  int64_t count() const;
  // Waits for `count` records. Returns false if `timeout` expires first.
  bool WaitForCount(int64_t count, std::chrono::seconds timeout);
  int64_t last_revision() const;
  std::map<int64_t, Changes> Take() const;

 private:
  mutable std::mutex mutex_;
  std::condition_variable more_;
  std::map<int64_t, Changes> by_revision_;
};

// Returns the changes in [first_revision, current_revision], as a watch reports them.
std::map<int64_t, Changes> ReadHistory(etcdserverpb::Watch::Stub* stub, int64_t first_revision,
                                       int64_t current_revision);

// Returns the differences between the acknowledged writes and the history, starting at
// `first_revision`. Keys under `pair_prefix` are written in pairs ("<prefix>x/0" and
// "<prefix>x/1"), each pair with one value in one transaction.
std::vector<std::string> Compare(const std::map<int64_t, Changes>& acknowledged,
                                 const std::map<int64_t, Changes>& history, int64_t first_revision,
                                 int64_t current_revision, const std::string& pair_prefix);

}  // namespace kvorum::e2e
