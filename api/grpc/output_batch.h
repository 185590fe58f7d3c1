#pragma once
// Sockets that have something to be written, written to once a burst.
//
// To write costs more than to make most answers. On a thread that has a WakeupBatch, writes are the
// last thing that its flush does; what other threads have to say is written at once.

#include <memory>

namespace kvorum::api {

class Output {
 public:
  virtual ~Output() = default;
  // Writes what there is. Thread-safe.
  virtual void Flush() = 0;
};

// Whether this thread has a batch; if so, `output` is flushed with it. To be added once until then.
bool AddToOutputBatch(const std::shared_ptr<Output>& output);

}  // namespace kvorum::api
