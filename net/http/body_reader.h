#pragma once
// BodyReader reads whole request bodies into memory, with one limit per body and one for the total.
//
// Threads: the accept loop, so the total is a plain counter and not an api::MessageBudget.

#include <cstddef>
#include <functional>
#include <memory>
#include <string>

#include "base/status.h"
#include "net/http/exchange.h"

namespace kvorum::http {

// Limit for all buffered bodies together. A single Raft message may be this large.
inline constexpr size_t kMaxHeldBodyBytes = size_t{512} << 20;

class BodyReader {
 public:
  // Reads the body and passes it to `done`. Fails with ResourceExhausted if it exceeds
  // `limit_bytes` or the total limit, and with Unavailable if the read fails. The body counts
  // toward the total until `done` is called.
  void Read(std::shared_ptr<Exchange> exchange, size_t limit_bytes,
            std::function<void(StatusOr<std::string>)> done);

 private:
  class Reading;

  const std::shared_ptr<size_t> held_bytes_ = std::make_shared<size_t>(0);
};

}  // namespace kvorum::http
