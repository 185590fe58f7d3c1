#pragma once
// MemberFile is a small file in member/ that the backup replaces atomically.
//
// Not thread-safe. All methods block.

#include <string>
#include <string_view>

#include "base/files/env.h"
#include "base/status.h"
#include "server/bootstrap/data_paths.h"

namespace kvorum::backup {

class MemberFile {
 public:
  // `env` must outlive this.
  MemberFile(Env& env, const server::DataPaths& paths, std::string_view name);

  bool Exists() const { return env_.Exists(path_); }
  // Returns "" if the file does not exist.
  StatusOr<std::string> Read() const;
  // Returns false after a failure, which must not stop the backup of a member whose disk is full.
  // It logs the first of consecutive failures.
  bool Write(std::string_view bytes);

 private:
  Env& env_;
  const std::string path_;
  bool failing_ = false;
};

}  // namespace kvorum::backup
