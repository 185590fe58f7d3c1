#pragma once
// Serializes metrics in the text format exactly as the Prometheus Go client does: families in the
// given order, a histogram's buckets before its sum and count, and numbers in Go's shortest form.
// prometheus-cpp's serializer differs in all three.
//
// Follows prometheus/common expfmt/text_create.go.

#include <prometheus/metric_family.h>

#include <string>
#include <vector>

namespace kvorum::metrics {

std::string SerializeAsGoText(const std::vector<prometheus::MetricFamily>& families);

}  // namespace kvorum::metrics
