#include "api/rpc/admission.h"

#include <algorithm>

#include "api/rpc/await_server.h"
#include "api/rpc/read_size.h"
#include "api/wire/splice.h"
#include "base/log/log.h"
#include "base/metrics/metrics.h"
#include "server/apply/quota.h"

namespace kvorum::api {

using server::Error;

namespace {

// A request reserves this much while the read pool measures it, so that a client's share also
// bounds its part of the pool's queue.
constexpr int64_t kMeasuringBytes = 1 << 20;
// Reads up to this size bypass the memory limit, so that paged range reads continue.
constexpr int64_t kLargestPageBytes = 4 << 20;
// Memory per row beside its bytes: the handle, the allocation and the sort key or parsed message.
constexpr int64_t kRowOverheadBytes = 256;
// Bytes per row in the response beside its own: the field's tag and length.
constexpr int64_t kRowFramingBytes = 5;
// The gateway parses a response and prints it as JSON, which takes this many times its size.
constexpr int64_t kJsonCopies = 3;
// This is half of the raft loop's queue.
constexpr uint64_t kProposalBudgetBytes = 32 << 20;
// The work for a write of any size is counted as this many bytes.
constexpr int64_t kWriteOverheadBytes = 1 << 10;
constexpr int64_t kLargestChunkBytes = 16 << 20;
// Interval at which a waiting request checks whether it has been cancelled, or is stuck.
constexpr Duration kCancelCheckInterval = std::chrono::milliseconds(250);
// The allocator returns the memory of earlier reads to the kernel with a delay of about 100 ms.
constexpr Duration kMemoryGracePeriod = std::chrono::seconds(1);
// The value cache returns a few GiB of borrowed memory per second.
constexpr Duration kMaxReclaimWait = std::chrono::seconds(10);
constexpr Duration kMemoryCheckInterval = std::chrono::milliseconds(20);

metrics::Counter& writes_delayed_total = metrics::Default().AddCounter(
    "kvorum_writes_delayed_total",
    "Total number of writes that waited for their turn to enter Raft.");

bool IsShortRead(const mvcc::RangeSize& size) {
  return size.rows <= 1 || size.bytes <= kSmallResponseBytes;
}

int64_t ResponseBytes(const mvcc::RangeSize& size) {
  return size.bytes + size.rows * kRowFramingBytes;
}

int64_t PeakBytes(const mvcc::RangeSize& size, Admission::Encoding encoding) {
  using Encoding = Admission::Encoding;
  // There is at most one short read per thread, so its temporary copy is not reserved. The minimum
  // makes a client's share also bound its part of the pool's queue.
  if (IsShortRead(size)) return std::max(ResponseBytes(size), kSmallResponseBytes);
  const bool shares_rows =
      encoding != Encoding::kMessage && size.bytes / size.rows >= int64_t{kSharedRowBytes};
  int64_t temporary = size.rows * kRowOverheadBytes + (shares_rows ? 0 : size.bytes);
  if (encoding == Encoding::kChunks) temporary = std::min(temporary, kLargestChunkBytes);
  return ResponseBytes(size) + temporary;
}

void LogOversized(int64_t bytes) {
  LOG_WARN("rejected a request that exceeds the memory limit; read or delete fewer keys at once",
           {"required-bytes", bytes});
}

}  // namespace

AdmissionBudgets::AdmissionBudgets(int64_t range_bytes, const server::Config& config,
                                   server::MemoryLimit* memory)
    : short_reads(range_bytes / 2),
      range_reads(range_bytes),
      writes(static_cast<int64_t>(
          std::min(kProposalBudgetBytes, config.log_bounds.uncommitted_bytes / 2))),
      // As much may wait here as Raft would accept.
      waiting_writes(config.log_bounds.uncommitted_bytes +
                     static_cast<size_t>(config.log_bounds.proposal_bytes)),
      memory(*memory) {}

Admission::Admission(server::Server* server, AdmissionBudgets* budgets, UnaryCall* call)
    : server_(*server),
      budgets_(*budgets),
      loop_(call->loop()),
      deadline_(call->deadline()),
      is_json_(call->context.client->is_gateway),
      cancelled_([call] { return call->stream != nullptr && call->stream->cancelled(); }),
      reservation_(call->context.client.get()) {}

Admission::Admission(server::Server* server, AdmissionBudgets* budgets, StreamCall* call)
    : server_(*server),
      budgets_(*budgets),
      loop_(call->loop()),
      deadline_(call->deadline()),
      is_json_(call->context.client->is_gateway),
      cancelled_([call] { return call->over(); }),
      reservation_(call->context.client.get()) {}

bool Admission::TryReserve(const mvcc::RangeSize& size) {
  is_short_ = IsShortRead(size);
  if (reservation_.Request(budget(), ResponseBytes(size))) return true;
  reservation_.Release();
  return false;
}

Task<Error> Admission::Reserve(const Measure& measure, Encoding encoding, TimePoint reject_at) {
  std::optional<mvcc::RangeSize> size = measure(kInlineMeasureKeys);
  is_short_ = size && IsShortRead(*size);
  if (is_short_) reject_at = TimePoint::max();
  if (!size) {
    Error error = co_await WaitForBudget(budget(), kMeasuringBytes, reject_at);
    if (error == Error::kOk) error = co_await EnterPool();
    if (error != Error::kOk) co_return error;
    size = measure(mvcc::kAllKeys);
  }
  const int64_t bytes = PeakBytes(*size, encoding);
  const Error error = co_await WaitForBudget(budget(), bytes, reject_at);
  const bool exempt = is_short_ || encoding == Encoding::kChunk || size->bytes <= kLargestPageBytes;
  if (error != Error::kOk || exempt) co_return error;
  co_return co_await WaitForMemoryLimit(bytes + (is_json_ ? kJsonCopies * size->bytes : 0));
}

Task<Error> Admission::EnterPool() {
  if (on_read_pool_) co_return Error::kOk;
  Error error = Error::kOk;
  if (is_short_) {
    error = co_await EnterShortReadPool(server_);
  } else {
    error = co_await EnterReadPool(server_);
  }
  if (error != Error::kOk) co_return error;
  on_read_pool_ = true;
  co_return SystemClock().Now() < deadline_ ? Error::kOk : Error::kDeadlineExceeded;
}

Task<Error> Admission::Admit(const Measure& measure, Encoding encoding) {
  const Error error = co_await Reserve(measure, encoding);
  if (error != Error::kOk) co_return error;
  co_return co_await EnterPool();
}

Task<Error> Admission::ReserveProposal(const etcdserverpb::InternalRaftRequest& request) {
  const size_t bytes = request.ByteSizeLong();
  if (!reservation_.Request(&budgets_.writes, static_cast<int64_t>(bytes) + kWriteOverheadBytes)) {
    const bool grows = server::SpaceCost(request, server::KindOf(request)) > 0;
    PartialMessage waiting(&budgets_.waiting_writes);
    if ((grows && budgets_.memory.Refuses()) || !waiting.Resize(bytes)) {
      co_return Error::kTooManyRequests;
    }
    writes_delayed_total.Add();
    const WriteWindow& window = budgets_.write_window;
    const TimePoint arrived = SystemClock().Now();
    for (bool urgent = false;;) {
      const TimePoint now = SystemClock().Now();
      const TimePoint urgent_at = urgent ? TimePoint::max() : window.UrgentAt(arrived, deadline_);
      if (now >= urgent_at) {
        reservation_.MakeUrgent();
        urgent = true;
        continue;
      }
      const Error error = co_await WaitForGrant(std::min(urgent_at, now + kCancelCheckInterval));
      if (error == Error::kOk) break;
      if (error != Error::kTooManyRequests) co_return error;
      const Duration stalled = SystemClock().Now() - std::max(arrived, window.last_applied());
      if (stalled >= server_.config().request_timeout()) co_return Error::kTimeout;
    }
    co_await loop_.Pace();  // A window that opens can release thousands of writes.
  }
  proposed_ = SystemClock().Now();
  co_return Error::kOk;
}

void Admission::OnApplied() {
  budgets_.write_window.OnApplied(reservation_, proposed_, SystemClock().Now());
}

Task<Error> Admission::WaitForBudget(ResponseBudget* budget, int64_t bytes, TimePoint reject_at) {
  if (reservation_.Request(budget, bytes)) co_return Error::kOk;
  co_return co_await WaitForGrant(reject_at);
}

Task<Error> Admission::WaitForGrant(TimePoint reject_at) {
  on_read_pool_ = false;
  co_await loop_.Switch();
  for (;;) {
    const TimePoint now = SystemClock().Now();
    if (now >= deadline_) co_return Error::kDeadlineExceeded;
    if (now >= reject_at) co_return Error::kTooManyRequests;
    const TimePoint until = std::min({deadline_, reject_at, now + kCancelCheckInterval});
    const bool granted = co_await reservation_.Wait(&loop_, until);
    if (cancelled_()) co_return Error::kContextCanceled;
    if (granted) co_return Error::kOk;
    // Proposals that were lost with a leader or a connection stay reserved until they time out.
    reservation_.WriteOffIfStuck();
  }
}

Task<Error> Admission::WaitForMemoryLimit(int64_t bytes) {
  server::MemoryLimit& memory = budgets_.memory;
  const TimePoint begin = SystemClock().Now();
  const bool overloaded = begin < budgets_.overloaded_until.load();
  for (;;) {
    const bool was_reclaiming = memory.reclaiming();
    if (memory.HasCapacityFor(bytes)) co_return Error::kOk;
    Duration wait = overloaded ? Duration(0) : kMemoryGracePeriod;
    if (was_reclaiming || memory.reclaiming()) wait = kMaxReclaimWait;
    if (SystemClock().Now() >= begin + wait) break;
    on_read_pool_ = false;
    co_await Sleep(loop_, kMemoryCheckInterval);
    if (cancelled_()) co_return Error::kContextCanceled;
    if (SystemClock().Now() >= deadline_) co_return Error::kDeadlineExceeded;
  }
  if (!overloaded) {
    const TimePoint now = SystemClock().Now();
    if (budgets_.overloaded_until.exchange(now + kMemoryGracePeriod) <= now) LogOversized(bytes);
  }
  memory.CountRefusal();
  co_return Error::kTooManyRequests;
}

}  // namespace kvorum::api
