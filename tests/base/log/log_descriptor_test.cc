#include "base/log/log_descriptor.h"

#include <fcntl.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <pthread.h>
#include <unistd.h>

#include <atomic>
#include <csignal>
#include <string>
#include <thread>

namespace kvorum::log {
namespace {

std::atomic<int> signals{0};

// The CPU profiler interrupts the process 100 times per second of CPU time.
TEST(WriteToStderrBeforeTest, SignalsDoNotTruncateTheWrite) {
  int pipe_ends[2];
  ASSERT_EQ(pipe2(pipe_ends, O_CLOEXEC | O_NONBLOCK), 0);
  const std::string filler(4096, '.');
  while (write(pipe_ends[1], filler.data(), filler.size()) > 0) {
  }
  const int old_stderr = dup(STDERR_FILENO);
  dup2(pipe_ends[1], STDERR_FILENO);
  struct sigaction counted = {};
  counted.sa_handler = [](int) { ++signals; };
  struct sigaction old_action = {};
  sigaction(SIGUSR1, &counted, &old_action);

  std::atomic<bool> returned{false};
  std::thread writer([&] {
    WriteToStderrBefore(SystemClock().Now() + std::chrono::minutes(1), "last words");
    returned = true;
  });
  while (signals < 10 && !returned) {
    pthread_kill(writer.native_handle(), SIGUSR1);
    std::this_thread::yield();
  }
  std::string all;
  for (bool last = false; !last;) {
    last = returned;  // Once it has returned, all output is in the pipe.
    char bytes[4096];
    for (ssize_t n = 0; (n = read(pipe_ends[0], bytes, sizeof(bytes))) > 0;) all.append(bytes, n);
  }
  writer.join();

  sigaction(SIGUSR1, &old_action, nullptr);
  dup2(old_stderr, STDERR_FILENO);
  for (const int fd : {old_stderr, pipe_ends[0], pipe_ends[1]}) close(fd);
  EXPECT_THAT(all, testing::EndsWith(".last words"));
}

}  // namespace
}  // namespace kvorum::log
