#pragma once
// A temporary directory on the real file system, removed by the destructor.

#include <cstdlib>
#include <string>
#include <string_view>

#include "base/check.h"
#include "base/files/env.h"

namespace kvorum {

class TempDir {
 public:
  // Creates an empty directory under $TMPDIR, or under /tmp if that is unset.
  TempDir() {
    const char* const base = std::getenv("TMPDIR");
    path_ = JoinPath(base != nullptr && *base != '\0' ? base : "/tmp", "kvorum-test-XXXXXX");
    CHECK(mkdtemp(path_.data()) != nullptr) << path_;
  }
  ~TempDir() { (void)PosixEnv().RemoveAll(path_); }
  TempDir(const TempDir&) = delete;
  TempDir& operator=(const TempDir&) = delete;

  const std::string& path() const { return path_; }
  // Returns the path of `name` in this directory.
  std::string operator/(std::string_view name) const { return JoinPath(path_, name); }

 private:
  std::string path_;
};

}  // namespace kvorum
