#pragma once
// WaiterQueueState: the state that all lock and election RPCs of one member share.
//
// Threads: the shared event loop (StreamMethod::shares_state), except `stopped`.

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "api/async/keyed_lock.h"
#include "api/rpc/service.h"
#include "proto/kv.pb.h"

namespace kvorum::api {

// Holds one T per name for as long as it is referenced. Must outlive the returned pointers.
template <typename T>
class SharedByName {
 public:
  // Returns the object for `name`, which is default-constructed if there was none.
  std::shared_ptr<T> Get(const std::string& name) {
    const auto it = entries_.try_emplace(name).first;
    std::shared_ptr<T> shared = it->second.users.lock();
    if (shared == nullptr) {
      shared = std::shared_ptr<T>(&it->second.value, [this, it](T*) { entries_.erase(it); });
      it->second.users = shared;
    }
    return shared;
  }

 private:
  struct Entry {
    T value;
    std::weak_ptr<T> users;
  };
  std::map<std::string, Entry> entries_;
};

// The result of reading one key.
struct FoundKey {
  int64_t revision = 0;  // The store's revision at the time of the read.
  std::optional<mvccpb::KeyValue> kv;
};

// This member's record of the newest generation of a contender's key. See contender.h.
struct ContenderKey {
  int64_t create_revision = 0;
  // The revision of this member's last write to the key, or 0. The member owns the key while this
  // is the key's mod revision.
  int64_t written_revision = 0;
  int64_t calls = 0;      // The number of RPCs on this member that wait through the key.
  bool removable = true;  // False if an RPC may have acquired through the key, or if it is gone.
  // True if a deletion that compares `written_revision` may still be applied.
  bool removal_proposed = false;
};

struct WaiterQueueState {
  explicit WaiterQueueState(const ServiceContext& services) : services(services) {}

  const ServiceContext services;

  // By key. The lock orders this member's writes to a key.
  SharedByName<ContenderKey> keys;
  KeyedLock key_locks;

  // By prefix. The locks admit one scan of each kind per name, so that the clients of one name
  // cannot fill the read pool.
  SharedByName<FoundKey> leaders;
  KeyedLock leader_scans;
  KeyedLock predecessor_scans;

  // The memory of failed RPCs that are retrying their cleanup.
  size_t cleanup_bytes = 0;
  // Set when the server has stopped, which ends all retries.
  std::atomic<bool> stopped = false;
};

}  // namespace kvorum::api
