#pragma once
// Coalesces socket writes, so that each socket is written once per burst of responses.
//
// A write system call costs more than building most responses. On a thread with a WakeupBatch, the
// writes are the last step of the batch's flush. Other threads write immediately.

#include <memory>

namespace kvorum::api {

class Output {
 public:
  virtual ~Output() = default;
  // Writes the pending output. Thread-safe.
  virtual void Flush() = 0;
};

// Schedules `output` to be flushed with this thread's batch. Returns false if the thread has no
// batch. Add each output at most once per flush.
bool AddToOutputBatch(const std::shared_ptr<Output>& output);

}  // namespace kvorum::api
