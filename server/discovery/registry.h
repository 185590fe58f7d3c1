#pragma once
// Registry: the key-value operations that JoinCluster performs on a discovery service.
//
// Unavailable means that the call can be retried; any other error is permanent. All methods except
// Watch block for no longer than the configured timeouts.

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "base/status.h"

namespace kvorum::server::discovery {

struct RegistryRow {
  std::string key;
  std::string value;
  int64_t create_revision = 0;
};

class Registry {
 public:
  struct Listing {
    std::vector<RegistryRow> rows;
    int64_t revision = 0;  // The revision at which the keys were read.
  };

  virtual ~Registry() = default;

  // Reads one key. The listing is empty if the key does not exist.
  virtual StatusOr<Listing> Get(const std::string& key) = 0;
  // Reads all keys that begin with `prefix`.
  virtual StatusOr<Listing> List(const std::string& prefix) = 0;
  virtual Status Put(const std::string& key, const std::string& value) = 0;
  // Calls `on_row` for each put under `prefix`, starting at `revision`. Blocks until `on_row`
  // returns false, and then returns OK.
  virtual Status Watch(const std::string& prefix, int64_t revision,
                       const std::function<bool(const RegistryRow&)>& on_row) = 0;
};

}  // namespace kvorum::server::discovery
