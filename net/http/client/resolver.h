#pragma once
// Resolver performs asynchronous DNS lookups. The system resolver cannot be cancelled and may block
// for 30 s if a DNS server is down. Each concurrent lookup therefore gets a thread, so that one
// slow name does not delay others, and the threads are never joined, even at shutdown.
//
// Thread-safe.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include <boost/asio/ip/address.hpp>
#include <boost/system/error_code.hpp>

#include "base/threads/worker_pool.h"

namespace kvorum::http {

class Resolver : public std::enable_shared_from_this<Resolver> {
 public:
  struct Found {
    boost::system::error_code error;
    std::vector<boost::asio::ip::address> addresses;
  };
  using LookUp = std::function<Found(const std::string& host)>;
  using Done = std::function<void(const Found&)>;

  // `look_up` blocks, and may still be running after this object's creator is destroyed.
  explicit Resolver(LookUp look_up);
  // Returns the process-wide resolver, which uses the system's DNS configuration.
  static const std::shared_ptr<Resolver>& System();

  // Resolves `host` and calls `done` on another thread. If there is none and none can be started,
  // calls `done` inline with an error. Concurrent lookups of the same name share one result.
  void Find(const std::string& host, Done done);

 private:
  // Calls all callbacks that wait for `host`.
  void Complete(const std::string& host, const Found& found);

  const LookUp look_up_;
  absl::Mutex mutex_;
  std::map<std::string, std::vector<Done>> waiting_ ABSL_GUARDED_BY(mutex_);  // by host
  WorkerPool threads_{/*queue_length=*/SIZE_MAX};
};

}  // namespace kvorum::http
