#include "base/log/crash_handler.h"

#include <fcntl.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <unistd.h>

#include <functional>
#include <latch>
#include <stdexcept>
#include <string>
#include <thread>
#include <vector>

#include <nlohmann/json.hpp>

#include "base/check.h"
#include "base/log/crash_line.h"
#include "base/log/log_setup.h"
#include "tests/testing/temp_dir.h"

namespace kvorum {
namespace {

using ::testing::ContainsRegex;
using ::testing::HasSubstr;
using ::testing::KilledBySignal;
using ::testing::StartsWith;

[[gnu::noinline]] void WriteToBadAddress() {
  volatile int* volatile address = reinterpret_cast<int*>(16);
  *address = 1;
}

[[gnu::noinline]] void ReadPastEndOfFile() {
  void* const page = mmap(nullptr, 1, PROT_READ, MAP_SHARED, memfd_create("empty", 0), 0);
  (void)*static_cast<volatile char*>(page);
}

[[gnu::noinline]] int RecurseForever(int depth) {
  volatile int frame[64] = {depth};
  return frame[0] < 0 ? 0 : RecurseForever(depth + 1) + frame[1];
}

// The test process has no other threads, so death tests can fork.
class CrashHandlerDeathTest : public ::testing::Test {
 protected:
  void Crash(const std::function<void()>& crash) {
    const rlimit no_core = {0, 0};
    setrlimit(RLIMIT_CORE, &no_core);
    InstallCrashHandler("1.2.3");
    CHECK_OK(log::Install(setup_));
    LOG_INFO("before the crash");
    crash();
  }
  std::string LogText() { return PosixEnv().ReadFile(path_).value_or(""); }
  // Returns a field of the log's last entry.
  std::string Field(const std::string& key) {
    const std::string text = LogText();
    const auto entry = nlohmann::json::parse(text.substr(text.rfind('\n', text.size() - 2) + 1));
    return entry.value(key, "");
  }

  const TempDir dir_;
  const std::string path_ = dir_ / "server.log";
  log::Setup setup_ = {.outputs = {path_, "stderr"}};
};

TEST_F(CrashHandlerDeathTest, FaultIsLoggedToEveryOutputAfterTheBufferedLines) {
  EXPECT_EXIT(Crash(WriteToBadAddress), KilledBySignal(SIGSEGV), "before the crash.*SIGSEGV");
  EXPECT_THAT(LogText(), ContainsRegex("before the crash.*received a fatal signal"));
  EXPECT_EQ(Field("level"), "fatal");
  EXPECT_EQ(Field("signal"), "SIGSEGV");
  EXPECT_EQ(Field("fault-address"), "0x10");
  EXPECT_EQ(Field("kvorum-version"), "1.2.3");
  EXPECT_THAT(Field("stacktrace"), ContainsRegex("^[^\n]*WriteToBadAddress.*\n.*TestBody"));
}

TEST_F(CrashHandlerDeathTest, ProcessDiesByTheOriginalSignal) {
  std::string names;
  for (const int number : kCrashSignals) {
    EXPECT_EXIT(Crash([number] { raise(number); }), KilledBySignal(number), "");
    names += Field("signal") + " ";
  }
  EXPECT_EQ(names, "SIGSEGV SIGBUS SIGABRT SIGILL SIGFPE ");
  EXPECT_EXIT(Crash(ReadPastEndOfFile), KilledBySignal(SIGBUS), "ReadPastEndOfFile");
}

TEST_F(CrashHandlerDeathTest, ConsoleFormatInARotatedFile) {
  setup_.format = log::LineFormat::kConsole;
  setup_.rotation = log::Rotation{.file_bytes_max = 1};
  const auto rotate_and_crash = [] {
    LOG_INFO("in the second file");
    WriteToBadAddress();
  };
  EXPECT_EXIT(Crash(rotate_and_crash), KilledBySignal(SIGSEGV), "");
  EXPECT_THAT(LogText(), ContainsRegex("in the second file\n[-0-9T:.+Z]+\tfatal\t[^\t]+\t"
                                       "received a fatal signal\t\\{\"signal\": \"SIGSEGV\", .*"
                                       "\"kvorum-version\": \"1.2.3\"\\}\n.*WriteToBadAddress"));
}

TEST_F(CrashHandlerDeathTest, StackOverflowOnAnyThread) {
  const auto overflow = [] {
    pthread_setname_np(pthread_self(), "overflowing");
    RecurseForever(0);
  };
  const auto on_main_thread = [&] {
    const rlimit small_stack = {1 << 20, 1 << 20};
    setrlimit(RLIMIT_STACK, &small_stack);
    overflow();
  };
  EXPECT_EXIT(Crash(on_main_thread), KilledBySignal(SIGSEGV), "RecurseForever");
  EXPECT_EXIT(Crash([&] { std::thread(overflow).join(); }), KilledBySignal(SIGSEGV),
              "RecurseForever");
  EXPECT_EQ(Field("thread"), "overflowing");
}

TEST_F(CrashHandlerDeathTest, CallThroughABadPointerIsReportedAlthoughUnwindingFails) {
  void (*volatile function)() = reinterpret_cast<void (*)()>(16);
  EXPECT_EXIT(Crash([&] { function(); }), KilledBySignal(SIGSEGV), "");
  EXPECT_EQ(Field("fault-address"), "0x10");
}

TEST_F(CrashHandlerDeathTest, UncaughtExceptionAndFailedCheckGiveTheirReason) {
  const auto throw_on_thread = [] {
    std::thread([] { throw std::runtime_error("a \"quoted\"\xff text"); }).join();
  };
  EXPECT_EXIT(Crash(throw_on_thread), KilledBySignal(SIGABRT), "");
  EXPECT_EQ(Field("reason"), "uncaught exception: a \"quoted\"? text");
  EXPECT_EXIT(Crash([] { CHECK(1 > 2) << "details"; }), KilledBySignal(SIGABRT), "");
  EXPECT_EQ(Field("reason"), "CHECK failed: 1 > 2 details");
}

TEST_F(CrashHandlerDeathTest, SimultaneousCrashesGiveOneEntry) {
  const auto crash_together = [] {
    std::latch start(4);
    std::vector<std::jthread> threads;
    for (int i = 0; i < 4; ++i) {
      threads.emplace_back([&start] {
        start.arrive_and_wait();
        WriteToBadAddress();
      });
    }
  };
  EXPECT_EXIT(Crash(crash_together), KilledBySignal(SIGSEGV), "");
  EXPECT_EQ(Field("signal"), "SIGSEGV");
  EXPECT_EQ(LogText().find("SIGSEGV"), LogText().rfind("SIGSEGV"));
}

// Makes stdout a pipe that nobody reads.
void RedirectStdoutToFullPipe() {
  int ends[2];
  CHECK_EQ(pipe(ends), 0);
  const std::string filling(static_cast<size_t>(fcntl(ends[1], F_GETPIPE_SZ)), 'x');
  CHECK_EQ(write(ends[1], filling.data(), filling.size()), std::ssize(filling));
  dup2(ends[1], STDOUT_FILENO);
}

TEST_F(CrashHandlerDeathTest, FullPipeDoesNotKeepTheEntryFromOtherOutputs) {
  setup_.outputs = {"stdout", path_};
  const auto crash = [] {
    RedirectStdoutToFullPipe();
    WriteToBadAddress();
  };
  EXPECT_EXIT(Crash(crash), KilledBySignal(SIGSEGV), "");
  EXPECT_EQ(Field("signal"), "SIGSEGV");
}

// Each of these outputs delays the handler by a second or more, so that it would take minutes.
TEST_F(CrashHandlerDeathTest, ProcessDiesEvenIfTheHandlerIsStuck) {
  setup_.outputs.assign(200, "stdout");
  setup_.outputs.push_back(path_);
  setup_.level = log::Level::kWarn;
  const auto crash = [] {
    RedirectStdoutToFullPipe();
    raise(SIGBUS);
  };
  EXPECT_EXIT(Crash(crash), KilledBySignal(SIGBUS), "");
  EXPECT_EQ(LogText(), "");
}

TEST(CrashLineTest, OversizedEntryIsValidJsonWithTheLocalOffset) {
  const std::vector<void*> frames(5000, reinterpret_cast<void*>(&WriteToBadAddress));
  const std::string reason(100000, '"');
  char buffer[log::kCrashLineBytes];
  const auto entry = nlohmann::json::parse(log::FormatCrash(
      log::LineFormat::kJson,
      {.signal = SIGABRT, .reason = reason, .utc_offset_seconds = -12600, .frames = frames},
      buffer));
  EXPECT_THAT(entry.value("ts", ""), ContainsRegex("^20[0-9-]{8}T[0-9:]{8}\\.[0-9]{6}-0330$"));
  EXPECT_THAT(entry.value("reason", ""), StartsWith("\"\""));
  EXPECT_THAT(entry.value("stacktrace", ""), HasSubstr("WriteToBadAddress"));
}

}  // namespace
}  // namespace kvorum
