#include "base/log_buffer.h"

#include <poll.h>

#include <atomic>
#include <utility>
#include <vector>

#include "base/bounded_queue.h"
#include "base/notification.h"
#include "base/start_thread.h"

namespace kvorum::log {
namespace {

Line DroppedLine(LineFormat format, uint64_t count) {
  Line line = {.level = Level::kWarn, .caller = Caller(__FILE__, __LINE__)};
  line.text = FormatEntry(format, {.level = line.level,
                                   .time = SystemClock().WallNow(),
                                   .caller = line.caller,
                                   .msg = "dropped log lines that the output did not take in time",
                                   .fields = {{"dropped-lines", count}}});
  return line;
}

}  // namespace

struct Buffer::Shared {
  // A line, or a wish to know when the lines before are written.
  struct Item {
    Line line;
    std::shared_ptr<Notification> written;
  };

  Shared(std::unique_ptr<Sink> output, LineFormat format, int64_t capacity)
      : output(std::move(output)), format(format), queue(capacity) {}

  // Until the queue is closed and empty.
  void WriteLines() {
    for (bool closed = false; !closed;) {
      closed = queue.closed();  // so what is there now is all
      const std::vector<Item> items = queue.PopAll();
      const uint64_t missing = dropped.exchange(0);  // the queue was full of the lines before them
      for (const Item& item : items) {
        if (item.written != nullptr) continue;
        WriteOrReport(*output, item.line);
        ++lines_written;
      }
      if (missing > 0) WriteOrReport(*output, DroppedLine(format, missing));
      for (const Item& item : items) {
        if (item.written != nullptr) item.written->Notify();
      }
    }
  }

  const std::unique_ptr<Sink> output;
  const LineFormat format;
  BoundedQueue<Item> queue;
  std::atomic<uint64_t> lines_queued{0};
  std::atomic<uint64_t> lines_written{0};
  std::atomic<uint64_t> dropped{0};  // since a line last told of them
};

StatusOr<std::unique_ptr<Buffer>> Buffer::Start(std::unique_ptr<Sink> output, LineFormat format,
                                                int64_t capacity) {
  LinesDroppedTotal();  // scraped as 0 until it counts
  auto shared = std::make_shared<Shared>(std::move(output), format, capacity);
  ASSIGN_OR_RETURN(std::thread thread, StartThread("log", [shared] { shared->WriteLines(); }));
  thread.detach();
  return std::unique_ptr<Buffer>(new Buffer(std::move(shared)));
}

Buffer::~Buffer() { shared_->queue.Close(); }

Status Buffer::Write(const Line& line) {
  const auto cost = static_cast<int64_t>(sizeof(Shared::Item) + line.text.size());
  if (shared_->queue.TryPush({.line = line}, cost)) {
    ++shared_->lines_queued;
  } else {
    LinesDroppedTotal().Add();
    // The thread may have emptied the queue since, and would wait for a line before it tells.
    if (shared_->dropped.fetch_add(1) == 0) shared_->queue.Wake();
  }
  return absl::OkStatus();
}

bool Buffer::Flush(TimePoint deadline) {
  auto written = std::make_shared<Notification>();
  if (!shared_->queue.Push({.written = written})) return false;
  return written->WaitUntil(deadline);
}

void Buffer::WriteCrashLine(std::string_view text) {
  constexpr int kPollMs = 10;
  const uint64_t queued = shared_->lines_queued;
  for (int waited_ms = 0; waited_ms < 1000 && shared_->lines_written < queued;
       waited_ms += kPollMs) {
    poll(nullptr, 0, kPollMs);
  }
  shared_->output->WriteCrashLine(text);
}

}  // namespace kvorum::log
