#pragma once
// Describes a directory tree on the real file system, to show that an operation left it untouched.

#include <sys/stat.h>

#include <filesystem>
#include <map>
#include <string>

#include "base/check.h"
#include "base/strings.h"

namespace kvorum {

// Maps `dir` and each path under it to its inode, size, link count, owner and change time. Every
// write, link and rename updates a change time.
inline std::map<std::string, std::string> TreeState(const std::string& dir) {
  std::map<std::string, std::string> state = {{dir, ""}};
  for (const auto& entry : std::filesystem::recursive_directory_iterator(dir)) state[entry.path()];
  for (auto& [path, description] : state) {
    struct stat info = {};
    CHECK_EQ(lstat(path.c_str(), &info), 0) << path;
    description = StrCat(info.st_ino, " ", info.st_size, " ", info.st_nlink, " ", info.st_uid, " ",
                         info.st_ctim.tv_sec, ".", info.st_ctim.tv_nsec);
  }
  return state;
}

}  // namespace kvorum
