#pragma once
// RenewalReceiver serves batches of lease renewals (renewal_codec.h) on the leader. Each renewal
// goes to Handler::RenewLease, exactly as one that arrives alone.
//
// Most renewals complete immediately, but some wait, for example for the revocation of an expired
// lease. So that they do not delay the rest of their batch, they are reported as pending after at
// most kMaxDelay.
//
// Threads: the accept loop.

#include <atomic>
#include <cstddef>
#include <functional>
#include <memory>
#include <vector>

#include "base/clock.h"
#include "base/types.h"
#include "net/http/io_loop.h"
#include "net/http/message.h"
#include "server/peer/handler.h"

namespace kvorum::server::peer {

class RenewalReceiver {
 public:
  static constexpr Duration kMaxDelay = std::chrono::milliseconds(10);
  // A pending renewal holds memory after its batch has ended. While the handler has this many,
  // further batches are reported as pending without being started.
  static constexpr size_t kMaxUnfinished = 16 << 10;

  RenewalReceiver(http::IoLoop* loop, Handler* handler) : handler_(handler), timer_(loop) {}

  // Calls `respond` once, on any thread, unless the loop finishes first.
  void Serve(const std::vector<LeaseId>& ids, std::function<void(http::Reply)> respond);

 private:
  class Batch;

  Handler* const handler_;
  const std::shared_ptr<std::atomic<size_t>> unfinished_ = std::make_shared<std::atomic<size_t>>(0);
  std::vector<std::shared_ptr<Batch>> delayed_;  // `timer_` runs while there are any.
  http::Timer timer_;
};

}  // namespace kvorum::server::peer
