#pragma once
// LogFile appends to the audit log's file and rotates it. A full FILE is renamed to FILE.000001,
// the next one to FILE.000002, and so on. The numbers do not depend on the wall clock, and a
// rotated file keeps its name, so a position in the log stays valid. The first line of
// each file gives the number and the size of its predecessor, so that a search notices a file that
// has been deleted or shortened since. Not thread-safe.

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/files/env.h"
#include "features/audit/options.h"

namespace kvorum::audit {

// A power loss can damage only this many bytes at the end of the log.
inline constexpr size_t kMaxUnsyncedBytes = 4 << 20;

inline constexpr std::string_view kPreviousFileField = "previous_file";
inline constexpr std::string_view kPreviousBytesField = "previous_bytes";

std::string RotatedPath(const std::string& path, uint64_t number);
// Returns the numbers of the rotated files in ascending order, followed by the number that the
// current file will get.
StatusOr<std::vector<uint64_t>> ListFileNumbers(Env& env, const std::string& path);

class LogFile {
 public:
  // Both arguments must outlive this object.
  LogFile(Env& env, const Options& options) : env_(env), options_(options) {}

  // Closes the file if another process has moved, removed or resized it, so that the next Append
  // continues at the path. Returns true, once, if the path has lost lines in that way.
  StatusOr<bool> CheckForLoss();
  // Appends whole lines. After a failure it removes what it has written of them, if it can.
  Status Append(std::string_view lines);
  // After a failure, all lines since the last successful sync may be lost.
  Status Sync();

 private:
  // Opens and locks the file, and terminates a last line that a crash has torn.
  Status Open();
  Status Close();
  Status Rotate();
  Status Write(std::string_view bytes);
  // Writes the first lines of a file.
  Status WriteWithLink(std::string_view lines);

  Env& env_;
  const Options& options_;
  std::unique_ptr<File> file_;
  // These two stay valid while the file is closed after an error.
  uint64_t size_ = 0;
  uint64_t inode_ = 0;
  std::string link_;  // The fields that describe the previous file. Empty until they are known.
  size_t unsynced_bytes_ = 0;
};

}  // namespace kvorum::audit
