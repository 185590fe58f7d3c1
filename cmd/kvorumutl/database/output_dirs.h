#pragma once
// The directories that restore and export write to, and their cleanup after a failure.

#include <string>
#include <string_view>
#include <vector>

#include "base/files/env.h"
#include "base/status.h"

namespace kvorum::utl {

// Returns true if `dir` is a readable directory that is empty or a new volume, which holds only
// the directory lost+found. An entry named `ignored` does not count, nor do the files that a
// deleted member/ leaves behind (server/takeover/stale_copy.h), which the caller must remove.
bool IsUnusedDirectory(Env& env, const std::string& dir, std::string_view ignored = {});

// Returns `path` if it exists, otherwise its closest ancestor that does.
std::string ClosestExistingDir(Env& env, std::string path);

// Records what a command creates, and removes exactly that on destruction unless Keep() was called.
class CreatedPaths {
 public:
  explicit CreatedPaths(Env& env) : env_(env) {}
  ~CreatedPaths();
  CreatedPaths(const CreatedPaths&) = delete;
  CreatedPaths& operator=(const CreatedPaths&) = delete;

  // Durably creates `dir` and its ancestors where they are missing. Other processes may use these
  // directories too, so the cleanup removes them only if they are empty.
  Status EnsureDir(const std::string& dir);
  // Durably creates `dir`, which must not exist. The cleanup removes it with its contents.
  Status CreatePrivateDir(const std::string& dir);
  // Records a file or tree that the caller has created.
  void Add(const std::string& path) { paths_.push_back({.path = path, .recursive = true}); }

  void Keep() { paths_.clear(); }

 private:
  struct Created {
    std::string path;
    bool recursive = false;
  };

  Env& env_;
  std::vector<Created> paths_;  // In order of creation.
};

}  // namespace kvorum::utl
