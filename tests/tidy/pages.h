#pragma once
// The Markdown pages of the source tree.

#include <filesystem>
#include <fstream>
#include <sstream>
#include <string>
#include <vector>

#include "tests/tidy/code_view.h"

namespace kvorum::tidy {

inline const std::vector<std::string> kFolders = {"api",  "base",     "cmake", "cmd", "deploy",
                                                  "docs", "features", "mvcc",  "net", "proto",
                                                  "raft", "server",   "tests", "wal"};

// Returns the regular files under `folder`, without installed npm packages.
inline std::vector<std::filesystem::path> FilesUnder(const std::filesystem::path& folder) {
  std::vector<std::filesystem::path> files;
  for (std::filesystem::recursive_directory_iterator it(folder), end; it != end; ++it) {
    if (it->path().filename() == "node_modules") it.disable_recursion_pending();
    if (it->is_regular_file()) files.push_back(it->path());
  }
  return files;
}

// Reads the file at `path`, and names it relative to `root`.
inline SourceFile ReadSourceFile(const std::filesystem::path& root,
                                 const std::filesystem::path& path) {
  std::ostringstream text;
  text << std::ifstream(path, std::ios::binary).rdbuf();
  return {path.lexically_relative(root).generic_string(), text.str()};
}

// Returns the pages of the root and of kFolders. Build trees hold other projects' pages.
inline std::vector<SourceFile> ReadPages() {
  namespace fs = std::filesystem;
  const fs::path root = KVORUM_SOURCE_DIR;
  std::vector<SourceFile> pages;
  const auto add = [&](const fs::path& path) {
    if (path.extension() == ".md") pages.push_back(ReadSourceFile(root, path));
  };
  for (const auto& entry : fs::directory_iterator(root)) add(entry.path());
  for (const std::string& folder : kFolders) {
    for (const fs::path& path : FilesUnder(root / folder)) add(path);
  }
  return pages;
}

}  // namespace kvorum::tidy
