#pragma once
// Damages files in place, so that a process that has them open sees the damage.

#include <string>

#include "base/check.h"
#include "base/files/env.h"

namespace kvorum {

inline void FlipBitAt(Env& env, const std::string& path, uint64_t offset, int bit = 0) {
  const auto file = env.Open(path, OpenMode::kReadWrite).value();
  char byte = 0;
  CHECK_EQ(file->ReadAt(offset, {&byte, 1}).value(), 1u) << path;
  byte = static_cast<char>(byte ^ 1 << bit);
  CHECK_OK(file->WriteAt(offset, std::string_view(&byte, 1)));
}

// Returns the path of the largest SST file in the RocksDB directory `dir`.
inline std::string LargestSstFile(Env& env, const std::string& dir) {
  std::string largest;
  uint64_t largest_bytes = 0;
  const std::vector<std::string> names = env.List(dir).value();
  for (const std::string& name : names) {
    const StatusOr<FileInfo> info = env.Stat(JoinPath(dir, name));
    if (!name.ends_with(".sst") || !info.ok() || info->size <= largest_bytes) continue;
    largest = JoinPath(dir, name);
    largest_bytes = info->size;
  }
  CHECK(!largest.empty()) << dir;
  return largest;
}

// Flips a bit in the middle of that file, and returns its path.
inline std::string DamageLargestSstFile(Env& env, const std::string& dir) {
  std::string path = LargestSstFile(env, dir);
  FlipBitAt(env, path, env.Stat(path)->size / 2);
  return path;
}

}  // namespace kvorum
