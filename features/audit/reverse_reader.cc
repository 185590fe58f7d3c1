#include "features/audit/reverse_reader.h"

#include <absl/time/time.h>

#include <algorithm>
#include <charconv>
#include <utility>

#include "base/strings.h"
#include "features/audit/log_file.h"

namespace kvorum::audit {
namespace {

constexpr size_t kReadChunkBytes = 256 << 10;

// Returns the rest of the line, from the value of the field.
std::string_view FromValue(std::string_view line, std::string_view name) {
  const std::string pattern = StrCat("\"", name, "\":");
  const size_t at = line.find(pattern);
  return at == std::string_view::npos ? std::string_view() : line.substr(at + pattern.size());
}

}  // namespace

StatusOr<ReverseReader> ReverseReader::Open(Env& env, const std::string& path, LogPosition end) {
  ReverseReader reader(env, path);
  StatusOr<std::vector<uint64_t>> numbers = ListFileNumbers(env, path);
  if (absl::IsNotFound(numbers.status())) return reader;
  RETURN_IF_ERROR(numbers.status());
  reader.end_ = end;
  reader.current_number_ = numbers->back();
  reader.older_ = *std::move(numbers);
  std::erase_if(reader.older_, [&end](uint64_t number) { return number > end.file; });
  return reader;
}

Status ReverseReader::OpenOlderFile() {
  number_ = older_.back();
  older_.pop_back();
  // In this order, a concurrent rotation cannot substitute the next file for the wanted one.
  StatusOr<std::unique_ptr<File>> current = absl::NotFoundError("");
  if (number_ == current_number_) {
    // A FIFO has the size 0, and opening it would block.
    const StatusOr<FileInfo> info = env_->Stat(path_);
    if (!info.ok() || info->size > 0) current = env_->Open(path_, OpenMode::kRead);
  }
  StatusOr<std::unique_ptr<File>> file = env_->Open(RotatedPath(path_, number_), OpenMode::kRead);
  if (absl::IsNotFound(file.status())) file = std::move(current);
  if (absl::IsNotFound(file.status())) return absl::OkStatus();
  RETURN_IF_ERROR(file.status());
  file_ = *std::move(file);
  ASSIGN_OR_RETURN(offset_, file_->Size());
  if (number_ == end_.file) offset_ = std::min(offset_, end_.offset);
  return absl::OkStatus();
}

// The buffer doubles for a long line. If the file has shrunk, its missing bytes are zeros.
Status ReverseReader::ReadChunk() {
  const size_t size = std::min<uint64_t>(offset_, std::max(kReadChunkBytes, unread_));
  buffer_.resize(unread_);
  buffer_.insert(0, size, '\0');
  offset_ -= size;
  unread_ += size;
  return file_->ReadAt(offset_, std::span(buffer_.data(), size)).status();
}

StatusOr<std::string_view> ReverseReader::Next() {
  while (unread_ == 0 && offset_ == 0) {
    if (older_.empty()) return std::string_view();
    RETURN_IF_ERROR(OpenOlderFile());
  }
  for (;;) {
    const std::string_view unread(buffer_.data(), unread_);
    const size_t start = unread_ < 2 ? 0 : unread.rfind('\n', unread_ - 2) + 1;
    if (start > 0 || offset_ == 0 || unread_ >= kMaxLineBytes) {
      unread_ = start;
      return unread.substr(start);
    }
    RETURN_IF_ERROR(ReadChunk());
  }
}

std::string_view PeekText(std::string_view line, std::string_view name) {
  const std::string_view rest = FromValue(line, name);
  return rest.starts_with('"') ? rest.substr(1, rest.find('"', 1) - 1) : std::string_view();
}

int64_t PeekNumber(std::string_view line, std::string_view name) {
  const std::string_view rest = FromValue(line, name);
  int64_t number = 0;
  std::from_chars(rest.data(), rest.data() + rest.size(), number);
  return number;
}

std::optional<WallTime> PeekTime(std::string_view line, std::string_view name) {
  absl::Time parsed;
  if (!absl::ParseTime(absl::RFC3339_full, ToAbsl(PeekText(line, name)), &parsed, nullptr)) {
    return std::nullopt;
  }
  return absl::ToChronoTime(parsed);
}

bool IsIntact(std::string_view line) {
  return line.starts_with(R"({"time":")") && line.ends_with("}\n") &&
         line.find('\0') == std::string_view::npos;
}

}  // namespace kvorum::audit
