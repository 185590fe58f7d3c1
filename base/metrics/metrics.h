#pragma once
// Prometheus counters, gauges and histograms. A registry keeps them by name and prints them byte
// for byte as the Go client does.
//
// An instrument is identified by its name and labels, and lives until it is removed. Adding it
// again returns the same object. Adding takes a lock, so hot paths should keep the reference:
//
//   inline metrics::Counter& put_total =
//       metrics::Default().AddCounter("etcd_mvcc_put_total", "Total number of puts ...");
//   ...
//   put_total.Add();
//
// Counters and histograms are sharded by thread (base/sharded.h), so an update is one relaxed
// atomic operation (two for a histogram) on a cache line that no other thread writes. A scrape sums
// the shards and does not block updates, so its values may be a few operations apart. A histogram's
// count always equals its last bucket.
//
// Instruments are process-wide. Per-member values, such as the database size, are not stored here:
// a Collector computes them at each scrape.
//
// The implementation uses prometheus-cpp's data model and serializer interface, which this header
// hides from the rest of the code. That library's instruments are not used, because its histograms
// take a lock and its counters use a compare-and-swap loop on a double.
//
// Everything is thread-safe. Follows prometheus/client_golang.

#include <array>
#include <atomic>
#include <functional>
#include <limits>
#include <map>
#include <memory>
#include <mutex>
#include <span>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "base/clock.h"
#include "base/sharded.h"
#include "base/sharded_counter.h"

namespace kvorum::metrics {

// Maps label names to values.
using Labels = std::map<std::string, std::string>;

// A monotonically increasing count.
class Counter {
 public:
  void Add(uint64_t n = 1);
  uint64_t value() const;

 private:
  LazySharded<std::atomic<uint64_t>> shards_;
};

class alignas(kCacheLineBytes) Gauge {
 public:
  void Set(int64_t value) { value_.store(value, std::memory_order_relaxed); }
  void Add(int64_t n) { value_.fetch_add(n, std::memory_order_relaxed); }
  int64_t value() const { return value_.load(std::memory_order_relaxed); }

 private:
  std::atomic<int64_t> value_{0};
};

// A gauge for an amount that every request changes, such as the length of all send queues.
class ShardedGauge {
 public:
  void Add(int64_t n) { amount_.Add(n); }
  int64_t value() const { return amount_.Sum(); }

 private:
  ShardedCounter amount_{std::numeric_limits<int64_t>::max()};
};

class Histogram {
 public:
  static constexpr size_t kMaxBounds = 30;

  // `bounds` are the inclusive upper bounds of the buckets, in ascending order. One more bucket
  // holds larger values.
  explicit Histogram(std::vector<double> bounds);

  void Observe(double value);
  // Records `duration` in seconds.
  void Observe(Duration duration) { Observe(std::chrono::duration<double>(duration).count()); }

  const std::vector<double>& bounds() const { return bounds_; }
  // Returns the non-cumulative count of each bucket. There is one more bucket than bounds.
  std::vector<uint64_t> Counts() const;
  double sum() const;

 private:
  struct Shard {
    std::atomic<double> sum = 0;
    std::array<std::atomic<uint64_t>, kMaxBounds + 1> counts = {};
  };

  const std::vector<double> bounds_;
  LazySharded<Shard> shards_;
};

// Returns `count` bounds: start, start * factor, and so on. They are computed by repeated
// multiplication, as in Go, so that they print with the same digits.
std::vector<double> ExponentialBounds(double start, double factor, int count);

// Receives the samples that a Collector reports.
class Samples {
 public:
  virtual ~Samples() = default;
  virtual void AddGauge(std::string_view name, std::string_view help, double value,
                        const Labels& labels = {}) = 0;
  virtual void AddCounter(std::string_view name, std::string_view help, double value,
                          const Labels& labels = {}) = 0;
};
using Collector = std::function<void(Samples*)>;

class Registry {
 public:
  Registry() = default;
  Registry(const Registry&) = delete;

  // These return the instrument with this name and labels, creating it if necessary. All
  // instruments with one name must have the same kind, help text and label names. Requesting an
  // existing instrument as another kind fails a CHECK.
  Counter& AddCounter(std::string_view name, std::string_view help, const Labels& labels = {});
  Gauge& AddGauge(std::string_view name, std::string_view help, const Labels& labels = {});
  ShardedGauge& AddShardedGauge(std::string_view name, std::string_view help);
  Histogram& AddHistogram(std::string_view name, std::string_view help,
                          const std::vector<double>& bounds, const Labels& labels = {});

  // Destroys every instrument whose label `name` has this value.
  // REQUIRES: nobody uses a reference to one of them any more.
  void RemoveLabeled(const std::string& name, std::string_view value);

  // Returns all instruments and the collectors' samples in the Prometheus text format 0.0.4, sorted
  // by name. The collectors run on the calling thread, without a lock held.
  std::string Text(std::span<const Collector> collectors = {}) const;

 private:
  using Instrument = std::variant<Counter, Gauge, ShardedGauge, Histogram>;
  struct Family {
    std::string help;
    std::map<Labels, Instrument> children;
  };
  template <typename T, typename... Arguments>
  T& Add(std::string_view name, std::string_view help, const Labels& labels,
         const Arguments&... arguments);

  mutable std::mutex mutex_;
  std::map<std::string, Family, std::less<>> families_;
};

// Returns the process-wide registry. It is never destroyed, so it may be used at any time.
Registry& Default();

// Formats a number in Go's shortest 'g' format, such as 20480, 2.097152e+07, 0.001 or +Inf.
std::string FormatGoFloat(double value);

}  // namespace kvorum::metrics
