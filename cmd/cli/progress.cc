#include "cmd/cli/progress.h"

#include <algorithm>
#include <utility>

#include "base/files/read_only_file.h"
#include "base/strings.h"

namespace kvorum::cli {
namespace {

// A read-only wrapper that reports the bytes read.
class WatchedFile final : public ReadOnlyFile {
 public:
  WatchedFile(File& file, Progress& progress) : file_(file), progress_(progress) {}

  StatusOr<size_t> ReadAt(uint64_t offset, std::span<char> out) override {
    StatusOr<size_t> n = file_.ReadAt(offset, out);
    if (n.ok()) progress_.Add(*n);
    return n;
  }
  StatusOr<uint64_t> Size() override { return file_.Size(); }

 private:
  File& file_;
  Progress& progress_;
};

}  // namespace

Progress::Progress(const CommandContext& context, std::string what, uint64_t total)
    : context_(context),
      what_(std::move(what)),
      total_(total),
      began_(context.clock->Now()),
      next_(began_ + kQuietBefore) {}

Progress::~Progress() { Hide(); }

void Progress::Hide() {
  if (shown_) *context_.err << "\r\033[K" << std::flush;
  shown_ = false;
}

void Progress::Add(uint64_t done) {
  done_ += done;
  if (!context_.err_is_terminal) return;
  const TimePoint now = context_.clock->Now();
  if (now < next_) return;
  next_ = now + kInterval;
  shown_ = true;
  *context_.err << "\r\033[K" << what_ << ": " << Text(now) << std::flush;
}

std::string Progress::Text(TimePoint now) const {
  if (total_ == 0) {
    return StrCat(std::chrono::duration_cast<std::chrono::seconds>(now - began_).count(), " s");
  }
  // Pages may be read more often than estimated, so the percentage is capped.
  const double share = static_cast<double>(done_) / static_cast<double>(total_);
  return StrCat(static_cast<int>(std::min(99.0, 100 * share)), " %");
}

std::unique_ptr<File> WatchReads(File& file, Progress& progress) {
  return std::make_unique<WatchedFile>(file, progress);
}

}  // namespace kvorum::cli
