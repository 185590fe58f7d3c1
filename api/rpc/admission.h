#pragma once
// Admission control for requests that return rows. A request is measured in the index, reserves its
// memory, and only then is read or proposed. The memory in use therefore does not depend on the
// number of threads.
//
// Short reads, of one key or of at most kSmallResponseBytes, have their own budget and their own
// threads. They never wait behind range reads, not even those of the same client.
//
// A request that finds no memory in its budget waits until its deadline or until it is cancelled.
// It is rejected only if it is large and would exceed --memory-limit-bytes.
//
// Writes have a third budget, which they hold until they are applied. Its window (write_window.h)
// makes a flood wait here instead of inside Raft.

#include <atomic>
#include <cstdint>
#include <functional>
#include <optional>

#include "api/rpc/call.h"
#include "api/rpc/write_window.h"
#include "api/wire/message_budget.h"
#include "api/wire/response_budget.h"
#include "server/memory_limit.h"
#include "server/server.h"

namespace kvorum::api {

// Cached reads up to this size need no admission. The budget of calls covers them.
inline constexpr int64_t kUnreservedBytes = 4 << 10;

// The state that all requests share. Thread-safe.
struct AdmissionBudgets {
  // `memory` must outlive this.
  AdmissionBudgets(int64_t range_bytes, const server::Config& config, server::MemoryLimit* memory);

  ResponseBudget short_reads;
  ResponseBudget range_reads;
  ResponseBudget writes;
  WriteWindow write_window{&writes};
  MessageBudget waiting_writes;
  server::MemoryLimit& memory;
  // Until this time, a request that exceeds the memory limit is rejected without a grace period.
  std::atomic<TimePoint> overloaded_until = TimePoint::min();
};

// Admits one request, or one chunk of a stream. It belongs to the handler's coroutine.
class Admission {
 public:
  // How the rows become a response, which determines the peak memory.
  enum class Encoding {
    kChunk,    // The rows are one message of a stream. The memory limit does not reject it.
    kChunks,   // The rows are read and spliced chunk by chunk.
    kWhole,    // All rows are read, and then spliced.
    kMessage,  // The rows are parsed into a protobuf message, which is then serialized.
  };
  // See read_size.h.
  using Measure = std::function<std::optional<mvcc::RangeSize>(int64_t max_keys)>;

  // All arguments must outlive this.
  Admission(server::Server* server, AdmissionBudgets* budgets, UnaryCall* call);
  Admission(server::Server* server, AdmissionBudgets* budgets, StreamCall* call);

  // Reserves memory for rows that have been read already. Returns false if it would have to wait.
  bool TryReserve(const mvcc::RangeSize& size);
  // Measures the request and waits for its memory. May return on any thread.
  // Unless the read is short, it returns kTooManyRequests if it is still waiting at `reject_at`.
  Task<server::Error> Reserve(const Measure& measure, Encoding encoding,
                              TimePoint reject_at = TimePoint::max());
  // Continues on the pool for a read of the reserved size. May return an error on any thread.
  Task<server::Error> EnterPool();
  // Calls Reserve and then EnterPool.
  Task<server::Error> Admit(const Measure& measure, Encoding encoding);

  // Waits until `request` may be proposed, instead of the calls above. Returns kTimeout if no write
  // succeeds for the request timeout, and kTooManyRequests if there is no memory to wait. If it has
  // waited, it returns on the call's event loop.
  Task<server::Error> ReserveProposal(const etcdserverpb::InternalRaftRequest& request);
  // Reports that this request has succeeded.
  void OnApplied();
  // Excludes the earlier attempts from the write's latency, because they are no sign of a queue.
  void OnProposedAgain() { proposed_ = SystemClock().Now(); }

  bool is_short() const { return is_short_; }
  ResponseBudget::Reservation& reservation() { return reservation_; }

 private:
  ResponseBudget* budget() { return is_short_ ? &budgets_.short_reads : &budgets_.range_reads; }
  Task<server::Error> WaitForBudget(ResponseBudget* budget, int64_t bytes,
                                    TimePoint reject_at = TimePoint::max());
  // Returns kTooManyRequests at `reject_at`, and leaves the reservation in the queue.
  Task<server::Error> WaitForGrant(TimePoint reject_at);
  Task<server::Error> WaitForMemoryLimit(int64_t bytes);

  server::Server& server_;
  AdmissionBudgets& budgets_;
  EventLoop& loop_;
  const TimePoint deadline_;
  const bool is_json_;
  const std::function<bool()> cancelled_;  // may only be called on the thread of loop_
  ResponseBudget::Reservation reservation_;
  TimePoint proposed_;
  bool is_short_ = false;
  bool on_read_pool_ = false;
};

}  // namespace kvorum::api
