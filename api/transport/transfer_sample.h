#pragma once
// A snapshot of the unfinished transfers of one connection, from which StallDetector derives
// whether its client makes progress.

#include <cstddef>
#include <cstdint>

namespace kvorum::api {

struct TransferSample {
  // Bytes of responses that have not been put into HTTP/2 frames yet.
  size_t unframed_bytes = 0;
  // A response that was waiting at the previous sample has had bytes framed since. Responses that
  // come and go between two samples do not count, so they cannot hide a stalled one.
  bool framed_waiting_response = false;
  // Framed bytes that the client has not acknowledged in TCP, including those in the socket's
  // buffer.
  size_t unacknowledged_bytes = 0;
  // Bytes that the client has acknowledged since it connected.
  int64_t acknowledged_bytes = 0;
  // Bytes that are still to arrive for the requests that have begun.
  size_t missing_request_bytes = 0;
  // The connection's shares of the memory budgets for request messages and for open RPCs.
  size_t request_budget_bytes = 0;
  size_t call_budget_bytes = 0;
};

}  // namespace kvorum::api
