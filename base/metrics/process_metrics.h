#pragma once
// Process metrics: the process_* metrics of the Prometheus Go client, etcd's file descriptor
// gauges, the CPU time per thread name, and the allocator's statistics.
//
// Follows client_golang prometheus/process_collector_procfsenabled.go and etcd
// server/etcdserver/metrics.go.

#include "base/metrics/metrics.h"

namespace kvorum::metrics {

// A Collector for these metrics. It blocks to read /proc, and omits values that are unavailable.
void CollectProcess(Samples* samples);

}  // namespace kvorum::metrics
