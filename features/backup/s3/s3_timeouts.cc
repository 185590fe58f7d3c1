#include "features/backup/s3/s3_timeouts.h"

#include <algorithm>

#include "features/backup/s3/s3_client.h"

namespace kvorum::backup {
namespace {

constexpr Duration kS3CleanupTimeout = std::chrono::seconds(1);
// The time per uploaded MiB that is added to the full limit, and at least to an early limit.
constexpr Duration kSlowestUploadTimePerMib = std::chrono::seconds(16);
constexpr Duration kUsualUploadTimePerMib = std::chrono::seconds(1);
// The duration of a smaller upload shows the round trip rather than the throughput.
constexpr size_t kMinMeasuredUploadBytes = 256 << 10;
// S3 may need several minutes to complete a multipart upload, and sends white space meanwhile.
constexpr int kCompletionTimeoutFactor = 10;
// An attempt is abandoned early if it takes this many times as long as recent requests.
constexpr int kHungRequestFactor = 3;

double Mebibytes(size_t bytes) { return static_cast<double>(bytes) / (1 << 20); }

Duration UploadTime(const S3Request& request, Duration time_per_mib) {
  return std::chrono::duration_cast<Duration>(time_per_mib * Mebibytes(request.body.size()));
}

}  // namespace

S3Timeouts::Limits S3Timeouts::Of(const S3Request& request, int attempt) const {
  if (request.is_cleanup) return {.headers = kS3CleanupTimeout, .total = kS3CleanupTimeout};
  Limits limits = {
      .headers = options_.stall_timeout,
      .total = options_.request_timeout + UploadTime(request, kSlowestUploadTimePerMib)};
  // Repeating a POST would start a second upload, or race with the completion of this upload.
  if (request.method == "POST") {
    if (request.query.contains("uploadId")) limits.total *= kCompletionTimeoutFactor;
    return limits;
  }
  if (attempt >= options_.attempts) return limits;

  const Duration time_per_mib =
      std::max(kUsualUploadTimePerMib, kHungRequestFactor * time_per_mib_);
  Duration early = std::max(options_.first_timeout + UploadTime(request, time_per_mib),
                            kHungRequestFactor * latency_);
  for (int i = 1; i < attempt && early < options_.stall_timeout; ++i) early *= 4;
  if (early >= options_.stall_timeout) return limits;
  Duration& limit = request.method == "GET" ? limits.headers : limits.total;
  limit = std::min(limit, early);
  return limits;
}

void S3Timeouts::Record(size_t body_bytes, Duration latency) {
  latency_ = std::max(latency, latency_ * 3 / 4);
  if (body_bytes < kMinMeasuredUploadBytes) return;
  time_per_mib_ = std::max(std::chrono::duration_cast<Duration>(latency / Mebibytes(body_bytes)),
                           time_per_mib_ * 3 / 4);
}

}  // namespace kvorum::backup
