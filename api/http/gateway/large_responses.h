#pragma once
// LargeResponses bounds the memory of JSON responses that clients have not read, and evicts the
// clients that hold it without reading.
//
// It divides memory as ResponseBudget does, with all requests from one host as one client.
// Responses of about the size of one value have their own budget, so they never wait behind large
// ranges. A response is written in chunks, and each chunk that the socket accepts is progress.
//
// Threads: each event loop has one object, and all of them share the budgets.

#include <memory>
#include <string>

#include "api/async/event_loop.h"
#include "api/async/task.h"
#include "api/transport/local_call.h"
#include "api/wire/response_budget.h"
#include "net/http/exchange.h"

namespace kvorum::api {

class LargeResponses {
 public:
  struct Budgets {
    explicit Budgets(size_t max_bytes)
        : values(static_cast<int64_t>(max_bytes / 2)), ranges(static_cast<int64_t>(max_bytes)) {}

    ResponseBudget values;
    ResponseBudget ranges;
  };
  struct Recipient {
    http::Exchange* exchange = nullptr;
    LocalCall* call = nullptr;
    bool is_websocket = false;  // Each write is a message there, so a response cannot be split.
  };
  enum class Outcome {
    kWritten,
    kClientGone,
    kEvicted,  // The exchange has been ended, and the call cancelled.
  };

  // The pointers must outlive this.
  LargeResponses(EventLoop* loop, const LocalCaller* services, Budgets* budgets,
                 Duration stall_timeout);

  // Waits until there is memory for the JSON form of a message of `message_bytes`.
  Task<void> Reserve(ResponseBudget::Reservation* reservation, size_t message_bytes);
  // Writes `text`, after Exchange::StartResponse. The text takes over `reservation`, unless that is
  // null.
  Task<Outcome> Write(const Recipient* recipient, std::string text,
                      ResponseBudget::Reservation* reservation);

 private:
  struct Transfer;

  Detached EvictIfStalled(std::shared_ptr<Transfer> transfer);
  bool BlocksOthers(const ClientIdentity* client) const;

  EventLoop& loop_;
  const LocalCaller& services_;
  const Duration stall_timeout_;
  Budgets& budgets_;
};

}  // namespace kvorum::api
