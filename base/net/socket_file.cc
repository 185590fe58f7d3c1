#include "base/net/socket_file.h"

#include <sys/stat.h>
#include <unistd.h>

namespace kvorum {

void RemoveSocketFile(const std::string& path) {
  struct stat info;
  if (lstat(path.c_str(), &info) != 0) return;
  if (S_ISSOCK(info.st_mode) || (S_ISREG(info.st_mode) && info.st_size == 0)) unlink(path.c_str());
}

}  // namespace kvorum
