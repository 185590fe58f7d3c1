#include "api/rpc/eviction.h"

#include "base/log/log.h"
#include "base/metrics/metrics.h"

namespace kvorum::api {
namespace {

metrics::Counter& evictions_total = metrics::Default().AddCounter(
    "kvorum_client_evictions_total",
    "Total number of clients disconnected because they held memory without making progress.");

}  // namespace

void ReportEviction(std::string_view remote_address, std::string_view reason, int64_t held_bytes,
                    Duration stalled_for) {
  evictions_total.Add();
  LOG_WARN("evicting a client that holds memory without making progress",
           {"remote-addr", remote_address}, {"reason", reason}, {"held-bytes", held_bytes},
           {"stalled-for", stalled_for});
}

}  // namespace kvorum::api
