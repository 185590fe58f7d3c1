#pragma once
// ReverseReader reads the lines of the audit log from the newest to the oldest, across its rotated
// files, while the log may be written and rotated. It holds one chunk and one line in memory.

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/files/env.h"

namespace kvorum::audit {

// A byte offset in the file with a given number (log_file.h). The default is the end of the log.
struct LogPosition {
  uint64_t file = UINT64_MAX;
  uint64_t offset = UINT64_MAX;
};

class ReverseReader {
 public:
  // Longer lines are returned in fragments. They require a key of several MiB.
  static constexpr size_t kMaxLineBytes = 16 << 20;

  // Reads the lines before `end`. `env` must outlive the reader.
  static StatusOr<ReverseReader> Open(Env& env, const std::string& path, LogPosition end = {});

  // Returns the previous line with its newline, if it has one, or an empty string at the beginning
  // of the log. The result is valid until the next call.
  StatusOr<std::string_view> Next();
  // Returns the start of the line that Next returned last.
  LogPosition position() const { return {.file = number_, .offset = offset_ + unread_}; }

 private:
  ReverseReader(Env& env, std::string path) : env_(&env), path_(std::move(path)) {}
  Status OpenOlderFile();
  Status ReadChunk();

  Env* env_;
  std::string path_;
  LogPosition end_;
  std::vector<uint64_t> older_;  // The numbers of the files that are not opened yet.
  uint64_t current_number_ = 0;  // The number of the file that was not yet rotated at Open.
  uint64_t number_ = 0;
  std::unique_ptr<File> file_;
  std::string buffer_;
  uint64_t offset_ = 0;  // The offset of `buffer_` in the file.
  size_t unread_ = 0;    // The bytes at the start of `buffer_` that were not returned yet.
};

// These read a top-level field without parsing the line; record.h explains why that is safe. The
// text must have no escapes. They return "", 0 or nullopt if the field is missing.
std::string_view PeekText(std::string_view line, std::string_view name);
int64_t PeekNumber(std::string_view line, std::string_view name);
std::optional<WallTime> PeekTime(std::string_view line, std::string_view name);

// Returns false if the line is torn, or contains the zeros of a block that was never written.
bool IsIntact(std::string_view line);

}  // namespace kvorum::audit
