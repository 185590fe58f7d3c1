#pragma once
// S3Timeouts chooses the time limits for each attempt of a request.
//
// A retry on another connection usually overtakes a request that is much slower than recent ones,
// so the first attempts are abandoned early. A slow link looks the same, so an early limit is
// always shorter than the stall timeout, which leaves time for an attempt with the full limits.
//
// Not thread-safe.

#include <chrono>
#include <cstddef>
#include <utility>

#include "base/clock.h"
#include "features/backup/s3/s3_store.h"

namespace kvorum::backup {

struct S3Request;

class S3Timeouts {
 public:
  struct Limits {
    Duration headers;  // From the end of the request to the response headers.
    Duration total;
  };

  explicit S3Timeouts(S3Options options) : options_(std::move(options)) {}

  // `attempt` starts at 1.
  Limits Of(const S3Request& request, int attempt) const;
  // Records the duration of a successful attempt that uploaded `body_bytes`.
  void Record(size_t body_bytes, Duration latency);

 private:
  const S3Options options_;
  // The duration of the slowest recent request. It decays with each faster request.
  Duration latency_{0};
  // The same per MiB, for large uploads only, so that small requests do not hide a slow uplink.
  Duration time_per_mib_{0};
};

}  // namespace kvorum::backup
