#pragma once
// WriteSteps breaks write latency down for metrics, into the same steps as the "trace" log line
// (server/apply/trace_log.h): consensus, execution and the commit to the store. The thread that
// completes a batch of writes sums their times and then adds the sums to the process-wide totals.
// It needs no additional clock reads.
//
// An instance is not thread-safe, but Collect is.

#include <chrono>

#include "base/clock.h"
#include "base/metrics/metrics.h"

namespace kvorum::server {

class WriteSteps {
 public:
  // Adds one write. `called` is when the request began to wait, and `begun` and `ended` bracket its
  // execution. A write without `begun`, which tests may omit, is not counted.
  void Add(TimePoint called, TimePoint begun, TimePoint ended, TimePoint committed) {
    if (begun == TimePoint()) return;
    ++writes_;
    agreement_ += begun - called;
    execution_ += ended - begun;
    commit_ += committed - ended;
  }
  void AddToTotals() const {
    if (writes_ == 0) return;
    total_writes.Add(writes_);
    total_agreement_ns.Add(agreement_.count());
    total_execution_ns.Add(execution_.count());
    total_commit_ns.Add(commit_.count());
  }

  static void Collect(metrics::Samples* samples) {
    samples->AddCounter("kvorum_writes_total",
                        "Total number of applied writes that were proposed through this member.",
                        static_cast<double>(total_writes.value()));
    const auto add = [samples](const char* step, const metrics::Counter& total) {
      const std::chrono::duration<double> seconds = std::chrono::nanoseconds(total.value());
      samples->AddCounter("kvorum_write_seconds_total",
                          "Total time in seconds that the writes in kvorum_writes_total spent "
                          "between request and response, by step.",
                          seconds.count(), {{"step", step}});
    };
    add("agreement", total_agreement_ns);
    add("execution", total_execution_ns);
    add("commit", total_commit_ns);
  }

 private:
  static inline metrics::Counter total_writes;
  static inline metrics::Counter total_agreement_ns;
  static inline metrics::Counter total_execution_ns;
  static inline metrics::Counter total_commit_ns;

  uint64_t writes_ = 0;
  Duration agreement_{0};
  Duration execution_{0};
  Duration commit_{0};
};

}  // namespace kvorum::server
