#include "api/rpc/client_evictor.h"

#include <utility>
#include <vector>

#include "api/rpc/eviction.h"

namespace kvorum::api {
namespace {

constexpr int kSamplesPerTimeout = 10;
// A connection is not evicted for less than this part of the budgets of requests and of calls.
constexpr size_t kMinEvictedBytes = 1 << 20;

// Adds the client's part of one budget to `total`.
void AddHolding(const ResponseBudget::Holders& holders, const ClientIdentity* client,
                ResponseBudget::Holding* total) {
  const auto found = holders.find(client);
  if (found == holders.end()) return;
  total->bytes += found->second.bytes;
  total->at_share |= found->second.at_share;
  total->contended |= found->second.contended;
}

}  // namespace

Detached ClientEvictor::Start() {
  const EventLoop::Hold hold(options_.loop);
  co_await options_.loop->Switch();
  const Duration interval = options_.stall_timeout / kSamplesPerTimeout;
  while (!stopped_) {
    const bool fired =
        co_await TimerAwaiter(&timer_, options_.loop, SystemClock().Now() + interval);
    if (fired) Check();
  }
}

Detached ClientEvictor::Stop() {
  const EventLoop::Hold hold(options_.loop);
  co_await options_.loop->Switch();
  stopped_ = true;
  timer_.Cancel();
}

void ClientEvictor::Check() {
  const ResponseBudget::Holders short_reads = options_.budgets->short_reads.holders();
  const ResponseBudget::Holders range_reads = options_.budgets->range_reads.holders();
  const bool at_memory_limit = options_.budgets->memory.Reached();
  const bool requests_scarce = at_memory_limit || options_.requests->scarce();
  const bool calls_scarce = at_memory_limit || options_.calls->scarce();
  auto previous = std::exchange(detectors_, {});
  if (short_reads.empty() && range_reads.empty() && !requests_scarce && !calls_scarce) return;

  std::vector<std::shared_ptr<GrpcConnection>> evicted;
  for (const auto& [key, connection] : *options_.connections) {
    const ClientIdentity& client = connection->client();
    ResponseBudget::Holding responses;
    AddHolding(short_reads, &client, &responses);
    AddHolding(range_reads, &client, &responses);
    if (responses.bytes == 0 && !requests_scarce && !calls_scarce) continue;

    const TransferSample sample = connection->SampleTransfers();
    StallDetector& detector = detectors_[key] = previous[key];
    detector.Add(sample);
    const bool blocks_calls =
        calls_scarce && sample.call_budget_bytes + sample.unframed_bytes >= kMinEvictedBytes;
    const bool blocks_requests = requests_scarce && sample.request_budget_bytes >= kMinEvictedBytes;
    const bool blocks_others = responses.contended || blocks_calls || blocks_requests;
    const int limit = kSamplesPerTimeout * (blocks_others ? 1 : kStallTimeoutsAtShare);
    const bool not_reading =
        (blocks_others || responses.at_share) && detector.not_reading() >= limit;
    const bool not_sending = blocks_requests && detector.not_sending() >= limit;
    if (!not_reading && !not_sending) continue;

    const int samples = not_reading ? detector.not_reading() : detector.not_sending();
    const size_t other_bytes = sample.call_budget_bytes + sample.request_budget_bytes;
    ReportEviction(client.remote_address,
                   not_reading ? "does not read its responses" : "does not complete its requests",
                   responses.bytes + static_cast<int64_t>(other_bytes),
                   options_.stall_timeout * samples / kSamplesPerTimeout);
    detectors_.erase(key);
    evicted.push_back(connection);
  }
  // Close removes a connection from the map that the loop above iterates over.
  for (const std::shared_ptr<GrpcConnection>& connection : evicted) connection->Close();
}

}  // namespace kvorum::api
