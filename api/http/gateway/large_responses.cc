#include "api/http/gateway/large_responses.h"

#include <utility>

#include "api/http/exchange_waits.h"
#include "api/rpc/eviction.h"

namespace kvorum::api {
namespace {

constexpr size_t kLargestValueMessageBytes = 2 << 20;
constexpr size_t kJsonChunkBytes = 128 << 10;
// The kernel reports a socket as writable only when a third of its buffer is free, so progress is
// visible later than on a gRPC connection. A stall therefore has to last two timeouts.
constexpr int kChecksPerTimeout = 5;
constexpr int kChecksPerChunk = 2 * kChecksPerTimeout;

}  // namespace

struct LargeResponses::Transfer {
  Recipient recipient;
  ByteBuffer text;
  size_t allowed_checks = 0;  // for one write
  size_t stalled_checks = 0;
  bool finished = false;
  bool evicted = false;
  Timer timer;
};

LargeResponses::LargeResponses(EventLoop* loop, const LocalCaller* services, Budgets* budgets,
                               Duration stall_timeout)
    : loop_(*loop), services_(*services), stall_timeout_(stall_timeout), budgets_(*budgets) {}

Task<void> LargeResponses::Reserve(ResponseBudget::Reservation* reservation, size_t message_bytes) {
  ResponseBudget* const budget =
      message_bytes <= kLargestValueMessageBytes ? &budgets_.values : &budgets_.ranges;
  // Base64 adds a third. Write charges the exact size.
  bool granted = reservation->Request(budget, static_cast<int64_t>(message_bytes * 3 / 2));
  while (!granted) {
    granted = co_await reservation->Wait(&loop_, SystemClock().Now() + stall_timeout_);
  }
}

Task<LargeResponses::Outcome> LargeResponses::Write(const Recipient* recipient, std::string text,
                                                    ResponseBudget::Reservation* reservation) {
  const size_t write_bytes = recipient->is_websocket ? text.size() : kJsonChunkBytes;
  const auto transfer = std::make_shared<Transfer>();
  transfer->recipient = *recipient;
  transfer->text = ByteBuffer(std::move(text));
  if (reservation != nullptr) {
    transfer->text = reservation->Attach(std::move(transfer->text));
    reservation->Release();
  }
  transfer->allowed_checks =
      kChecksPerChunk * ((write_bytes + kJsonChunkBytes - 1) / kJsonChunkBytes);
  EvictIfStalled(transfer);

  bool written = true;
  std::string_view rest = transfer->text.slices().front().view();
  while (!rest.empty() && written && !transfer->evicted) {
    std::string chunk(rest.substr(0, write_bytes));
    rest.remove_prefix(chunk.size());
    written = co_await ResponseWrite(recipient->exchange, &loop_, std::move(chunk));
    transfer->stalled_checks = 0;
  }
  transfer->text = ByteBuffer();
  transfer->finished = true;
  transfer->timer.Cancel();
  if (transfer->evicted) co_return Outcome::kEvicted;
  co_return written ? Outcome::kWritten : Outcome::kClientGone;
}

Detached LargeResponses::EvictIfStalled(std::shared_ptr<Transfer> transfer) {
  const EventLoop::Hold hold(&loop_);
  const Duration interval = stall_timeout_ / kChecksPerTimeout;
  do {
    co_await TimerAwaiter(&transfer->timer, &loop_, SystemClock().Now() + interval);
    if (transfer->finished) co_return;
  } while (++transfer->stalled_checks < transfer->allowed_checks ||
           !BlocksOthers(transfer->recipient.call->context().client.get()));
  http::Exchange& exchange = *transfer->recipient.exchange;
  ReportEviction(exchange.request().remote_host, "does not read its JSON response",
                 static_cast<int64_t>(transfer->text.size()),
                 interval * static_cast<int64_t>(transfer->stalled_checks));
  transfer->evicted = true;
  // The pending write may last until the connection closes, so the memory is released here.
  transfer->text = ByteBuffer();
  transfer->recipient.call->Cancel();
  exchange.End();
}

// Other requests from the same host count as others, because they may be other programs.
bool LargeResponses::BlocksOthers(const ClientIdentity* client) const {
  return budgets_.values.IsBlocking(client) || budgets_.ranges.IsBlocking(client) ||
         services_.HoldsAwaitedMemory(client);
}

}  // namespace kvorum::api
