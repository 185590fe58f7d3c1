#include "features/backup/s3/child_process.h"

#include <absl/cleanup/cleanup.h>
#include <absl/strings/numbers.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <filesystem>
#include <memory>
#include <system_error>

#include "base/go/go_duration.h"
#include "base/start_thread.h"
#include "base/strings.h"
#include "base/threads/notification.h"

namespace kvorum::backup {
namespace {

// The interval between checks for the child's exit and for cancellation. The end of the output does
// not show the exit, because the child may have passed its pipe on to a daemon.
constexpr int kChildPollMilliseconds = 20;
constexpr Duration kChildReapTimeout = std::chrono::seconds(5);

Status ChildStartError(int error) {
  return absl::FailedPreconditionError("cannot be started: " +
                                       std::generic_category().message(error));
}

// Makes the child close all descriptors except the standard streams. Returns 0 or an error number.
int CloseOtherDescriptors(posix_spawn_file_actions_t* files) {
#if __GLIBC_PREREQ(2, 34)
  return posix_spawn_file_actions_addclosefrom_np(files, STDERR_FILENO + 1);
#else
  // Other threads may open descriptors until the spawn, and those get the lowest free numbers.
  constexpr int kOpenedMeanwhileMax = 1024;
  int highest = 0;
  std::error_code error;
  for (std::filesystem::directory_iterator entry("/proc/self/fd", error), end;
       !error && entry != end; entry.increment(error)) {
    int fd = 0;
    if (absl::SimpleAtoi(entry->path().filename().native(), &fd)) highest = std::max(highest, fd);
  }
  int failure = error.value();
  const int end = std::min(highest + kOpenedMeanwhileMax, getdtablesize());
  for (int fd = STDERR_FILENO + 1; failure == 0 && fd < end; ++fd) {
    failure = posix_spawn_file_actions_addclose(files, fd);
  }
  return failure;
#endif
}

// Unlike fork, posix_spawn copies no page tables and runs none of the parent's code in the child.
StatusOr<pid_t> SpawnChild(std::vector<std::string>& arguments, int output) {
  std::vector<char*> argv;
  for (std::string& argument : arguments) argv.push_back(argument.data());
  argv.push_back(nullptr);
  posix_spawn_file_actions_t files;
  posix_spawnattr_t attributes;
  posix_spawn_file_actions_init(&files);
  posix_spawnattr_init(&attributes);
  const absl::Cleanup destroy = [&] {
    posix_spawn_file_actions_destroy(&files);
    posix_spawnattr_destroy(&attributes);
  };
  sigset_t none;
  sigset_t all;
  sigemptyset(&none);
  sigfillset(&all);
  for (const int error :
       {posix_spawn_file_actions_adddup2(&files, output, STDOUT_FILENO),
        posix_spawn_file_actions_addopen(&files, STDIN_FILENO, "/dev/null", O_RDONLY, 0),
        posix_spawn_file_actions_addopen(&files, STDERR_FILENO, "/dev/null", O_WRONLY, 0),
        CloseOtherDescriptors(&files), posix_spawnattr_setsigmask(&attributes, &none),
        posix_spawnattr_setsigdefault(&attributes, &all),
        posix_spawnattr_setflags(
            &attributes, POSIX_SPAWN_SETSID | POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF)}) {
    if (error != 0) return ChildStartError(error);
  }
  pid_t pid = 0;
  const int error = posix_spawnp(&pid, argv[0], &files, &attributes, argv.data(), environ);
  if (error != 0) return ChildStartError(error);
  return pid;
}

// Appends the available bytes of `pipe` to `output`, until that is longer than `max_bytes`. Returns
// false at the end of the pipe.
bool DrainPipe(int pipe, size_t max_bytes, std::string* output) {
  std::array<char, 4096> buffer;
  while (output->size() <= max_bytes) {
    const ssize_t size = read(pipe, buffer.data(), buffer.size());
    if (size <= 0) return size < 0 && (errno == EAGAIN || errno == EINTR);
    output->append(buffer.data(), size);
  }
  return true;
}

// Collects the output until the child exits, and returns how it ended. The child is not reaped, so
// its ID cannot be reused before its process group is killed.
StatusOr<siginfo_t> AwaitChild(pid_t pid, int pipe, const ChildLimits& limits,
                               Cancellation& cancellation, std::string* output) {
  const TimePoint deadline = SystemClock().Now() + limits.timeout;
  for (pollfd readable = {.fd = pipe, .events = POLLIN};;
       poll(&readable, 1, kChildPollMilliseconds)) {
    siginfo_t end = {};
    // If SIGCHLD is ignored, the kernel discards the exit status, and waitid fails.
    const bool exited =
        waitid(P_PID, pid, &end, WEXITED | WNOHANG | WNOWAIT) != 0 || end.si_pid != 0;
    if (!DrainPipe(pipe, limits.max_output_bytes, output)) readable.fd = -1;
    if (output->size() > limits.max_output_bytes) {
      return absl::FailedPreconditionError(
          StrCat("printed more than ", limits.max_output_bytes, " bytes"));
    }
    if (exited) return end;
    RETURN_IF_ERROR(cancellation.status());
    if (SystemClock().Now() >= deadline) {
      return absl::FailedPreconditionError("did not finish within " +
                                           FormatGoDuration(limits.timeout));
    }
  }
}

// Reaps the child. As PID 1 of a container, this process also inherits and reaps the child's
// orphans. A process that is still running, or is stuck in the kernel, is left to a thread.
void ReapProcessGroup(pid_t group, Duration timeout) {
  pid_t reaped = 0;
  do {
    reaped = waitpid(-group, nullptr, WNOHANG);
  } while (reaped > 0);
  if (reaped < 0) return;
  const auto done = std::make_shared<Notification>();
  StatusOr<std::thread> thread = StartThread("backup-reap", [group, done] {
    while (waitpid(-group, nullptr, 0) > 0 || errno == EINTR) {
    }
    done->Notify();
  });
  if (thread.ok()) thread->detach();
  done->WaitFor(timeout);
  if (!thread.ok()) waitpid(-group, nullptr, WNOHANG);
}

}  // namespace

StatusOr<std::string> RunChildProcess(std::vector<std::string> arguments, const ChildLimits& limits,
                                      Cancellation& cancellation) {
  RETURN_IF_ERROR(cancellation.status());
  std::array<int, 2> ends = {};
  if (pipe2(ends.data(), O_CLOEXEC) != 0) return ChildStartError(errno);
  const absl::Cleanup close_pipe = [&ends] { close(ends[0]); };
  fcntl(ends[0], F_SETFL, O_NONBLOCK);
  const StatusOr<pid_t> pid = SpawnChild(arguments, ends[1]);
  close(ends[1]);
  RETURN_IF_ERROR(pid.status());

  std::string output;
  const StatusOr<siginfo_t> end = AwaitChild(*pid, ends[0], limits, cancellation, &output);
  if (!end.ok()) kill(-*pid, SIGKILL);
  ReapProcessGroup(*pid, end.ok() ? Duration::zero() : kChildReapTimeout);
  RETURN_IF_ERROR(end.status());
  if (end->si_status == 0) return output;
  return absl::FailedPreconditionError(StrCat(
      end->si_code == CLD_EXITED ? "exited with code " : "was killed by signal ", end->si_status));
}

}  // namespace kvorum::backup
