#pragma once
// Sample holds the counts of one Activity.Sample RPC, by prefix and by client. Names are truncated
// and the tables are bounded, so it uses less than 1 MB for each thread that adds to it.

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "base/sharded.h"
#include "base/status.h"
#include "features/activity/counts.h"
#include "features/activity/heavy_hitters.h"
#include "proto/activity.pb.h"

namespace kvorum::activity {

inline constexpr size_t kMaxKeyBytes = 384;
inline constexpr size_t kMaxNameBytes = 128;

// Fills in the defaults of `request`. Returns InvalidArgument if a field is out of range.
Status Normalize(kvorumpb::ActivityRequest* request);

// Returns the start of `key` with up to `depth` path segments after its first `prefix_bytes`. Only
// segments that end in "/" count. A key without such a segment is its own group.
std::string_view GroupOf(std::string_view key, size_t prefix_bytes, int64_t depth);

// Truncates the names, and escapes those that are not UTF-8.
kvorumpb::ActivityClient ToMessage(const Client& client);

class Sample {
 public:
  // REQUIRES: Normalize has accepted `request`.
  explicit Sample(kvorumpb::ActivityRequest request) : request_(std::move(request)) {}

  // Threads may call this concurrently if they have different shards (base/sharded.h).
  void Add(const Client& client, std::span<const Access> accesses);
  // Sets `total`, `prefixes`, `clients` and `approximate`. REQUIRES: no Add is running.
  void Report(kvorumpb::ActivityResponse* response) const;

 private:
  struct Shard {
    Counts total;
    HeavyHitters prefixes;
    HeavyHitters clients;
    std::string packed_client;  // A buffer that saves an allocation per request.
  };

  const kvorumpb::ActivityRequest request_;
  Sharded<Shard> shards_;
};

}  // namespace kvorum::activity
