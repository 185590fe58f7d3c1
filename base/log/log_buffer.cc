#include "base/log/log_buffer.h"

#include <poll.h>
#include <spdlog/details/log_msg_buffer.h>

#include <atomic>
#include <exception>
#include <utility>
#include <vector>

#include "base/stack_trace.h"
#include "base/start_thread.h"
#include "base/strings.h"
#include "base/threads/bounded_queue.h"
#include "base/threads/notification.h"

namespace kvorum::log {

struct Buffer::Shared {
  // A message, or a flush request if `flushed` is set.
  struct Item {
    spdlog::details::log_msg_buffer message;
    std::vector<void*> stack;
    std::shared_ptr<Notification> flushed;
  };

  Shared(std::shared_ptr<Output> output, LineFormat format, int64_t capacity)
      : output(std::move(output)), format(format), queue(capacity) {}

  // Runs until the queue is closed and empty.
  void WriteLines() {
    for (bool closed = false; !closed;) {
      closed = queue.closed();  // Read first, so that the last PopAll() misses nothing.
      const std::vector<Item> items = queue.PopAll();
      // These were dropped because the queue was full of `items`, so their warning follows them.
      const uint64_t missing = dropped.exchange(0);
      for (const Item& item : items) {
        if (item.flushed != nullptr) continue;
        Write(item.message, item.stack);
        ++lines_written;
      }
      if (missing > 0) {
        const std::string payload =
            FormatPayload(format, "dropped log lines because the output was too slow",
                          {{"dropped-lines", missing}});
        Write(MakeMessage("", Level::kWarn, payload));
      }
      for (const Item& item : items) {
        if (item.flushed == nullptr) continue;
        symbolize_until = TimePoint::max();
        item.flushed->Notify();
      }
    }
  }

  // The logger's error handler does not cover this thread.
  void Write(spdlog::details::log_msg message, std::span<void* const> stack = {}) const {
    try {
      std::string payload(message.payload.data(), message.payload.size());
      AppendStack(format, stack, [this](void* frame) { return Describe(frame); }, &payload);
      message.payload = payload;
      output->log(message);
    } catch (const std::exception& exception) {
      ReportLostLine(exception.what());
    }
  }

  std::string Describe(void* frame) const {
    if (SystemClock().Now() < symbolize_until.load()) return DescribeFrame(frame);
    return StrCat("? 0x", absl::Hex(reinterpret_cast<uintptr_t>(frame)));
  }

  const std::shared_ptr<Output> output;
  const LineFormat format;
  BoundedQueue<Item> queue;
  std::atomic<uint64_t> lines_queued{0};
  std::atomic<uint64_t> lines_written{0};
  std::atomic<uint64_t> dropped{0};  // Since the last warning.
  // The process may exit at the deadline of a flush, and lines matter more than symbols.
  std::atomic<TimePoint> symbolize_until{TimePoint::max()};
};

StatusOr<std::unique_ptr<Buffer>> Buffer::Start(std::shared_ptr<Output> output, LineFormat format,
                                                int64_t capacity) {
  LinesDroppedTotal();  // Registers the metric, so that it is scraped as 0.
  auto shared = std::make_shared<Shared>(std::move(output), format, capacity);
  ASSIGN_OR_RETURN(std::thread thread, StartThread("log", [shared] { shared->WriteLines(); }));
  thread.detach();
  return std::unique_ptr<Buffer>(new Buffer(std::move(shared)));
}

Buffer::~Buffer() { shared_->queue.Close(); }

void Buffer::LogWithStack(const spdlog::details::log_msg& message, std::span<void* const> stack) {
  const auto cost =
      static_cast<int64_t>(sizeof(Shared::Item) + message.payload.size() + stack.size_bytes());
  if (shared_->queue.TryPush({.message = spdlog::details::log_msg_buffer(message),
                              .stack = {stack.begin(), stack.end()}},
                             cost)) {
    ++shared_->lines_queued;
  } else {
    LinesDroppedTotal().Add();
    // The thread may have emptied the queue meanwhile, and would not warn until the next message.
    if (shared_->dropped.fetch_add(1) == 0) shared_->queue.Wake();
  }
}

void Buffer::set_pattern(const std::string& pattern) { shared_->output->set_pattern(pattern); }

void Buffer::set_formatter(std::unique_ptr<spdlog::formatter> formatter) {
  shared_->output->set_formatter(std::move(formatter));
}

bool Buffer::FlushBefore(TimePoint deadline) {
  shared_->symbolize_until = deadline - std::chrono::milliseconds(500);
  auto flushed = std::make_shared<Notification>();
  if (!shared_->queue.Push({.flushed = flushed})) return false;
  return flushed->WaitUntil(deadline);
}

void Buffer::FlushAfterCrash() const {
  constexpr int kPollMs = 10;
  shared_->symbolize_until = TimePoint::min();
  const uint64_t queued = shared_->lines_queued;
  for (int waited_ms = 0; waited_ms < 1000 && shared_->lines_written < queued;
       waited_ms += kPollMs) {
    poll(nullptr, 0, kPollMs);
  }
}

}  // namespace kvorum::log
