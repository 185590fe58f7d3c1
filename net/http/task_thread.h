#pragma once
// TaskThread is a thread that runs tasks sequentially. The tasks may block.

#include <functional>
#include <memory>
#include <string>
#include <thread>

#include "base/status.h"
#include "base/threads/bounded_queue.h"

namespace kvorum::http {

class TaskThread {
 public:
  // Fails as StartThread does.
  static StatusOr<std::unique_ptr<TaskThread>> Start(const std::string& name);
  ~TaskThread();  // Runs the queued tasks and joins. Must not be called from a task.
  TaskThread(const TaskThread&) = delete;
  TaskThread& operator=(const TaskThread&) = delete;

  // Thread-safe. The queue is unbounded, so the caller must limit the number of tasks.
  void Post(std::function<void()> task);

 private:
  TaskThread() = default;
  void Run();

  BoundedQueue<std::function<void()>> tasks_{1};
  std::thread thread_;
};

}  // namespace kvorum::http
