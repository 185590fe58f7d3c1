#include "server/metrics.h"

#include <array>
#include <atomic>
#include <string>

#include "mvcc/store/metrics.h"
#include "server/write_latency.h"

namespace kvorum::server {
namespace {

constexpr size_t kOperations = static_cast<size_t>(Operation::kOther) + 1;
constexpr std::array<const char*, kOperations> kNames = {
    "Put",        "DeleteRange",       "Txn",
    "Range",      "ReadonlyTxn",       "Compaction",
    "LeaseGrant", "LeaseRevoke",       "LeaseCheckpoint",
    "Alarm",      "ClusterVersionSet", "ClusterMemberAttrSet",
    "unknown"};

// A histogram family labelled by operation and outcome. Each histogram is created on first use.
class ByOperation {
 public:
  using Make = metrics::Histogram& (*)(const char* operation, const char* success);
  explicit constexpr ByOperation(Make make) : make_(make) {}

  void Observe(Operation operation, bool success, Duration took) {
    auto& slot = slots_[static_cast<size_t>(operation)][success ? 1 : 0];
    metrics::Histogram* histogram = slot.load(std::memory_order_acquire);
    if (histogram == nullptr) {
      histogram = &make_(kNames[static_cast<size_t>(operation)], success ? "true" : "false");
      slot.store(histogram, std::memory_order_release);
    }
    histogram->Observe(took);
  }

  // Adds the bucket counts of both outcomes to `*sums`.
  void AddCounts(Operation operation, std::vector<uint64_t>* sums) const {
    for (const auto& slot : slots_[static_cast<size_t>(operation)]) {
      const metrics::Histogram* const histogram = slot.load(std::memory_order_acquire);
      if (histogram == nullptr) continue;
      const std::vector<uint64_t> counts = histogram->Counts();
      for (size_t i = 0; i < counts.size(); ++i) (*sums)[i] += counts[i];
    }
  }

 private:
  const Make make_;
  std::array<std::array<std::atomic<metrics::Histogram*>, 2>, kOperations> slots_{};
};

constinit ByOperation requests([](const char* operation, const char* success) -> auto& {
  return metrics::Default().AddHistogram("etcd_server_request_duration_seconds",
                                         "Response latency distribution in seconds for each type.",
                                         WriteLatencyBounds(),
                                         {{"type", operation}, {"success", success}});
});

constinit ByOperation applies([](const char* operation, const char* success) -> auto& {
  return metrics::Default().AddHistogram(
      "etcd_server_apply_duration_seconds",
      "The latency distributions of v2 apply called by backend.",
      metrics::ExponentialBounds(.0001, 2, 20),
      {{"version", "v3"}, {"op", operation}, {"success", success}});
});

constinit ByOperation ranges([](const char*, const char* success) -> auto& {
  return metrics::Default().AddHistogram(
      "etcd_server_range_duration_seconds", "The latency distributions of txn.Range",
      metrics::ExponentialBounds(.0001, 2, 20), {{"success", success}});
});

}  // namespace

void ObserveRequest(Operation operation, bool success, Duration took) {
  requests.Observe(operation, success, took);
}

std::vector<double> WriteLatencyBounds() { return metrics::ExponentialBounds(.001, 2, 14); }

std::vector<uint64_t> WriteLatencyCounts() {
  std::vector<uint64_t> counts(WriteLatencyBounds().size() + 1);
  for (const Operation operation : {Operation::kPut, Operation::kDeleteRange, Operation::kTxn}) {
    requests.AddCounts(operation, &counts);
  }
  return counts;
}

void ObserveApply(Operation operation, bool success, Duration took) {
  applies.Observe(operation, success, took);
}

void CountRange(bool success, Duration took) {
  mvcc::range_total.Add();
  ranges.Observe(Operation::kRange, success, took);
}

// The following etcd metrics are always zero here. They belong to components that etcd links but no
// longer runs, or to bbolt commit phases that RocksDB lacks. Dashboards, alerts and etcd's tests
// expect the names to exist.

namespace {

void AddSeconds(const char* name, const char* help, double start, int count) {
  metrics::Default().AddHistogram(name, help, metrics::ExponentialBounds(start, 2, count));
}

void AddGauge(const char* name, const char* help) { metrics::Default().AddGauge(name, help); }

void AddCounter(const char* name, const char* help) { metrics::Default().AddCounter(name, help); }

// Registers the metrics of etcd's v2 store and gRPC proxy.
void AddRetired() {
  AddCounter("etcd_debugging_store_expires_total", "Total number of expired keys.");
  AddCounter("etcd_debugging_store_watch_requests_total",
             "Total number of incoming watch requests (new or reestablished).");
  AddGauge("etcd_debugging_store_watchers", "Count of currently active watchers.");
  AddGauge("etcd_grpc_proxy_cache_hits_total", "Total number of cache hits");
  AddGauge("etcd_grpc_proxy_cache_keys_total", "Total number of keys/ranges cached");
  AddGauge("etcd_grpc_proxy_cache_misses_total", "Total number of cache misses");
  AddCounter("etcd_grpc_proxy_events_coalescing_total", "Total number of events coalescing");
  AddGauge("etcd_grpc_proxy_watchers_coalescing_total",
           "Total number of current watchers coalescing");
}

// A kvorum commit is a single write without phases. mvcc/store/store.cc measures it.
void AddPhasesOfCommit() {
  AddSeconds("etcd_debugging_disk_backend_commit_rebalance_duration_seconds",
             "The latency distributions of commit.rebalance called by bboltdb backend.", .001, 14);
  AddSeconds("etcd_debugging_disk_backend_commit_spill_duration_seconds",
             "The latency distributions of commit.spill called by bboltdb backend.", .001, 14);
}

}  // namespace

void AddIdleMetrics() {
  AddRetired();
  AddPhasesOfCommit();
}

}  // namespace kvorum::server
