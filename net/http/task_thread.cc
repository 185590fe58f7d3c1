#include "net/http/task_thread.h"

#include <utility>
#include <vector>

#include "base/threads/start_thread.h"

namespace kvorum::http {

StatusOr<std::unique_ptr<TaskThread>> TaskThread::Start(const std::string& name) {
  std::unique_ptr<TaskThread> started(new TaskThread());
  ASSIGN_OR_RETURN(started->thread_, StartThread(name, [self = started.get()] { self->Run(); }));
  return started;
}

TaskThread::~TaskThread() {
  tasks_.Close();
  if (thread_.joinable()) thread_.join();
}

void TaskThread::Post(std::function<void()> task) { tasks_.Push(std::move(task)); }

void TaskThread::Run() {
  while (true) {
    std::vector<std::function<void()>> tasks = tasks_.PopAll();
    if (tasks.empty() && tasks_.closed()) return;
    for (std::function<void()>& task : tasks) std::exchange(task, nullptr)();
  }
}

}  // namespace kvorum::http
