#include "base/log/log_buffer.h"

#include <absl/synchronization/mutex.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <stdexcept>
#include <string>
#include <thread>
#include <vector>

#include "base/stack_trace.h"
#include "tests/base/log/log_output.h"

namespace kvorum::log {
namespace {

using ::testing::ElementsAre;
using ::testing::EndsWith;
using ::testing::HasSubstr;

constexpr TimePoint kForEver = TimePoint::max();

// Blocks its sink's writes while it is closed. It must outlive the sink.
class Gate {
 public:
  void Open() {
    absl::MutexLock lock(&mutex_);
    open_ = true;
  }
  void Close() {
    absl::MutexLock lock(&mutex_);
    open_ = false;
  }
  // Waits until a writer is blocked at the closed gate.
  void AwaitWriter() { absl::MutexLock lock(&mutex_, absl::Condition(&waiting_)); }
  std::vector<std::string> lines() {
    absl::MutexLock lock(&mutex_);
    return lines_;
  }
  void AwaitEnd() { absl::MutexLock lock(&mutex_, absl::Condition(&ended_)); }

  std::unique_ptr<Output> NewSink() { return std::make_unique<GatedSink>(*this); }

 private:
  class GatedSink final : public Output {
   public:
    explicit GatedSink(Gate& gate) : gate_(gate) {}
    ~GatedSink() override {
      absl::MutexLock lock(&gate_.mutex_);
      gate_.ended_ = true;
    }
    void WriteCrashLine(std::string_view) override {}
    Status WriteLine(const spdlog::details::log_msg&, std::string_view line) override {
      if (line == "throw\n") throw std::runtime_error("thrown by the output");
      absl::MutexLock lock(&gate_.mutex_);
      gate_.waiting_ = !gate_.open_;
      gate_.mutex_.Await(absl::Condition(&gate_.open_));
      gate_.waiting_ = false;
      gate_.lines_.emplace_back(line);
      return absl::OkStatus();
    }

   private:
    Gate& gate_;
  };

  absl::Mutex mutex_;
  bool open_ = true;
  bool waiting_ = false;
  bool ended_ = false;
  std::vector<std::string> lines_;
};

class LogBufferTest : public ::testing::Test {
 protected:
  static constexpr int64_t kCapacity = 10000;

  LogBufferTest() { UseBarePayloads(*buffer_); }
  ~LogBufferTest() override {
    buffer_.reset();
    gate_.Open();
    gate_.AwaitEnd();
  }

  void Write(const std::string& text) { LogPayload(*buffer_, text + "\n"); }
  uint64_t Dropped() const { return LinesDroppedTotal().value() - dropped_before_; }
  // Writes until the buffer is full, and then as many lines again. Returns the total.
  int Overfill() {
    int count = 0;
    while (Dropped() == 0) Write("line " + std::to_string(count++));
    for (int more = count; more > 0; --more) Write("line " + std::to_string(count++));
    return count;
  }

  const uint64_t dropped_before_ = LinesDroppedTotal().value();
  Gate gate_;
  std::unique_ptr<Buffer> buffer_ = *Buffer::Start(gate_.NewSink(), LineFormat::kJson, kCapacity);
};

TEST_F(LogBufferTest, PreservesLineOrder) {
  Write("a");
  Write("b");
  EXPECT_TRUE(buffer_->FlushBefore(kForEver));
  EXPECT_THAT(gate_.lines(), ElementsAre("a\n", "b\n"));
}

TEST_F(LogBufferTest, TheThreadSymbolizesAStackUnlessAFlushIsAboutToTimeOut) {
  void* frames[16];
  const auto stack = CaptureStack(frames);
  gate_.Close();
  Write("a");
  gate_.AwaitWriter();
  buffer_->LogWithStack(MakeMessage("", Level::kError, "b"), stack);
  EXPECT_FALSE(buffer_->FlushBefore(SystemClock().Now()));
  gate_.Open();
  while (gate_.lines().size() < 2) std::this_thread::yield();
  EXPECT_THAT(gate_.lines()[1], HasSubstr(R"(b,"stacktrace":"? 0x)"));
  ASSERT_TRUE(buffer_->FlushBefore(kForEver));
  buffer_->LogWithStack(MakeMessage("", Level::kError, "c"), stack);
  ASSERT_TRUE(buffer_->FlushBefore(kForEver));
  EXPECT_THAT(gate_.lines()[2], HasSubstr("testing::"));
}

TEST_F(LogBufferTest, AnExceptionFromTheOutputLosesOnlyOneLine) {
  Write("throw");
  Write("b");
  EXPECT_TRUE(buffer_->FlushBefore(kForEver));
  EXPECT_THAT(gate_.lines(), ElementsAre("b\n"));
  EXPECT_EQ(Dropped(), 1u);
}

TEST_F(LogBufferTest, BlockedOutputDoesNotBlockWriters) {
  gate_.Close();
  Write("first");
  gate_.AwaitWriter();
  const int written = Overfill();
  const auto dropped = static_cast<int>(Dropped());
  EXPECT_GT(dropped, written / 2);
  EXPECT_LT(dropped, written);
  EXPECT_FALSE(buffer_->FlushBefore(TimePoint()));

  gate_.Open();
  EXPECT_TRUE(buffer_->FlushBefore(kForEver));
  const std::vector<std::string> lines = gate_.lines();
  ASSERT_EQ(lines.size(), static_cast<size_t>(written - dropped + 2));
  EXPECT_EQ(lines.front(), "first\n");
  for (size_t i = 1; i + 1 < lines.size(); ++i) {
    EXPECT_EQ(lines[i], "line " + std::to_string(i - 1) + "\n");
  }
  EXPECT_THAT(lines.back(), HasSubstr("dropped log lines"));
  EXPECT_THAT(lines.back(), EndsWith("\"dropped-lines\":" + std::to_string(dropped)));
}

TEST_F(LogBufferTest, ResumesAfterDroppingLines) {
  gate_.Close();
  Write("first");
  gate_.AwaitWriter();
  Overfill();
  gate_.Open();
  EXPECT_TRUE(buffer_->FlushBefore(kForEver));
  const uint64_t dropped = Dropped();
  Write("last");
  EXPECT_TRUE(buffer_->FlushBefore(kForEver));
  EXPECT_EQ(gate_.lines().back(), "last\n");
  EXPECT_EQ(Dropped(), dropped);
}

TEST_F(LogBufferTest, EmptyBufferAcceptsAnOversizedLine) {
  Write(std::string(2 * kCapacity, 'x'));
  EXPECT_TRUE(buffer_->FlushBefore(kForEver));
  EXPECT_EQ(gate_.lines().size(), 1u);
  EXPECT_EQ(Dropped(), 0u);
}

TEST_F(LogBufferTest, BufferedLinesAreWrittenAfterDestruction) {
  gate_.Close();
  Write("a");
  Write("b");
  buffer_.reset();
  gate_.Open();
  gate_.AwaitEnd();
  EXPECT_THAT(gate_.lines(), ElementsAre("a\n", "b\n"));
}

TEST_F(LogBufferTest, SupportsConcurrentWriters) {
  std::vector<std::thread> threads;
  for (int t = 0; t < 4; ++t) {
    threads.emplace_back([this] {
      for (int i = 0; i < 100; ++i) Write("x");
    });
  }
  for (std::thread& thread : threads) thread.join();
  EXPECT_TRUE(buffer_->FlushBefore(kForEver));
  const size_t notes = Dropped() > 0 ? 1 : 0;  // at least one, where the machine is slow
  EXPECT_GE(gate_.lines().size(), 400 - Dropped() + notes);
}

}  // namespace
}  // namespace kvorum::log
