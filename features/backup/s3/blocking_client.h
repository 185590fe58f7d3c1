#pragma once
// BlockingClient gives http::Client a blocking interface with a total timeout and cancellation. It
// has its own event loop thread. Thread-safe.

#include <memory>
#include <string>
#include <thread>

#include "base/clock.h"
#include "base/status.h"
#include "features/backup/s3/cancellation.h"
#include "features/backup/s3/connection_options.h"
#include "net/http/client/client.h"

namespace kvorum::backup {

class BlockingClient {
 public:
  // Returns FailedPrecondition if the CA bundle is unusable, and ResourceExhausted if no thread or
  // file descriptor is available. `cancellation` must outlive the client.
  static StatusOr<std::unique_ptr<BlockingClient>> New(Url url, const ConnectionOptions& options,
                                                       Cancellation& cancellation);
  ~BlockingClient();

  // Sends a request and waits for the response. The cancellation does not affect a cleanup request,
  // which should therefore have a short timeout.
  StatusOr<http::Reply> Send(http::Client::Call call, Duration timeout, bool is_cleanup);

 private:
  BlockingClient(Url url, std::shared_ptr<http::IoLoop> loop, http::Client::Options options,
                 std::string advice, Cancellation& cancellation);

  const Url url_;
  const std::string advice_;  // Appended to network errors.
  Cancellation& cancellation_;
  const std::shared_ptr<http::IoLoop> loop_;
  http::Client client_;  // Used only on the loop's thread while it runs.
  std::thread thread_;
};

}  // namespace kvorum::backup
