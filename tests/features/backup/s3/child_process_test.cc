#include "features/backup/s3/child_process.h"

#include <fcntl.h>
#include <gmock/gmock.h>
#include <signal.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <fstream>
#include <future>

#include "base/strings.h"
#include "tests/testing/expect_ok.h"
#include "tests/testing/temp_dir.h"

namespace kvorum::backup {
namespace {

class ChildProcessTest : public ::testing::Test {
 protected:
  ~ChildProcessTest() override {
    EXPECT_EQ(waitpid(-1, nullptr, WNOHANG), -1) << "a child was not reaped";
  }

  // Returns the output or the error message.
  std::string Execute(const std::vector<std::string>& arguments) {
    const StatusOr<std::string> output = RunChildProcess(arguments, limits_, cancellation_);
    return output.ok() ? *output : std::string(output.status().message());
  }
  std::string Shell(const std::string& script) { return Execute({"sh", "-c", script}); }

  ChildLimits limits_ = {.timeout = std::chrono::hours(1), .max_output_bytes = 200'000};
  Cancellation cancellation_;
};

TEST_F(ChildProcessTest, ReturnsTheOutputOrHowTheProgramEnded) {
  EXPECT_EQ(Shell("cat; echo out; echo SECRET >&2"), "out\n");
  EXPECT_EQ(Shell("head -c 200000 /dev/zero").size(), 200'000);
  EXPECT_EQ(Shell("echo SECRET; echo SECRET >&2; exit 3"), "exited with code 3");
  EXPECT_EQ(Shell("kill -9 $$"), "was killed by signal 9");
  EXPECT_EQ(Execute({"/nonexistent/program"}), "cannot be started: No such file or directory");
}

TEST_F(ChildProcessTest, InheritsNoDescriptorsAndNoSignalSettings) {
  const int inheritable = fcntl(STDERR_FILENO, F_DUPFD, 100);
  EXPECT_EQ(Shell(StrCat("test -e /proc/$$/fd/", inheritable)), "exited with code 1");
  close(inheritable);

  const auto previous = signal(SIGUSR2, SIG_IGN);
  EXPECT_EQ(Shell("kill -USR2 $$"), StrCat("was killed by signal ", SIGUSR2));
  signal(SIGUSR2, previous);
  auto mask = std::async(std::launch::async, [&] {
    sigset_t all;
    sigfillset(&all);
    pthread_sigmask(SIG_BLOCK, &all, nullptr);
    return Execute({"grep", "SigBlk", "/proc/self/status"});
  });
  EXPECT_THAT(mask.get(), ::testing::ContainsRegex("SigBlk:\t0+\n"));
}

TEST_F(ChildProcessTest, LimitsTheTimeAndTheOutput) {
  EXPECT_EQ(Execute({"yes"}), "printed more than 200000 bytes");
  limits_.timeout = std::chrono::milliseconds(10);
  EXPECT_EQ(Shell("exec tail -f /dev/null >/dev/null"), "did not finish within 10ms");
}

TEST_F(ChildProcessTest, CancellationKillsTheProcessGroup) {
  const TempDir dir;
  ASSERT_EQ(mkfifo((dir / "fifo").c_str(), 0600), 0);
  auto result = std::async(std::launch::async, [&] {
    return Shell("trap '' TERM; tail -f /dev/null >" + dir / "fifo" + " & wait");
  });
  std::ifstream grandchild(dir / "fifo");  // Waits for the writer.
  cancellation_.Cancel();
  EXPECT_THAT(result.get(), ::testing::HasSubstr("cancelled"));
  EXPECT_EQ(grandchild.get(), EOF);
}

TEST_F(ChildProcessTest, DoesNotWaitForADaemonThatKeepsThePipe) {
  const TempDir dir;
  ASSERT_EQ(mkfifo((dir / "fifo").c_str(), 0600), 0);
  EXPECT_EQ(Shell("cat " + dir / "fifo" + " & echo out"), "out\n");
  std::ofstream(dir / "fifo").close();  // Ends the daemon.
}

}  // namespace
}  // namespace kvorum::backup
