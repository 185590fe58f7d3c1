// Applies each rule of rules.h to the whole source tree.

#include <gtest/gtest.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <set>
#include <string>
#include <vector>

#include "tests/tidy/pages.h"
#include "tests/tidy/rules.h"

namespace kvorum::tidy {
namespace {

namespace fs = std::filesystem;

bool IsSource(const fs::path& path) {
  static const std::set<std::string> extensions = {".cc", ".h", ".proto", ".go"};
  return path.filename() == "CMakeLists.txt" || extensions.contains(path.extension().string());
}

// Reads only the source folders, because the root may also contain build trees and data
// directories.
std::vector<SourceFile> ReadTree() {
  const fs::path root = KVORUM_SOURCE_DIR;
  std::vector<SourceFile> files;
  const auto add = [&](const fs::path& path) {
    std::ifstream in(path, std::ios::binary);
    files.push_back(
        {path.lexically_relative(root).generic_string(), {std::istreambuf_iterator<char>(in), {}}});
  };
  add(root / "CMakeLists.txt");
  for (const char* folder : {"api", "base", "cmd", "features", "mvcc", "net", "proto", "raft",
                             "server", "tests", "wal"}) {
    if (!fs::exists(root / folder)) continue;
    for (const fs::path& path : FilesUnder(root / folder)) {
      if (IsSource(path)) add(path);
    }
  }
  std::sort(files.begin(), files.end(),
            [](const SourceFile& a, const SourceFile& b) { return a.path < b.path; });
  return files;
}

const std::vector<SourceFile>& Tree() {
  static const std::vector<SourceFile> files = ReadTree();
  return files;
}

Findings CheckAll(Findings (*rule)(const SourceFile&)) {
  Findings all;
  for (const SourceFile& file : Tree()) {
    for (Finding& f : rule(file)) all.push_back(std::move(f));
  }
  return all;
}

#define EXPECT_CLEAN(findings)                             \
  do {                                                     \
    const Findings found = (findings);                     \
    EXPECT_TRUE(found.empty()) << "\n" << ToString(found); \
  } while (false)

TEST(TidyTest, TheTreeWasFound) {
  const auto has = [](const std::string& path) {
    return std::any_of(Tree().begin(), Tree().end(),
                       [&](const SourceFile& f) { return f.path == path && !f.text.empty(); });
  };
  EXPECT_TRUE(has("CMakeLists.txt"));
  EXPECT_TRUE(has("proto/rpc.proto"));
  EXPECT_TRUE(has("base/status.h"));
  EXPECT_TRUE(has("tests/tidy/tree_test.cc"));
}

TEST(TidyTest, FoldersIncludeOnlyLowerLayers) { EXPECT_CLEAN(CheckAll(CheckLayers)); }

TEST(TidyTest, TheCoreNamesNoFeature) { EXPECT_CLEAN(CheckAll(CheckCoreNamesNoFeature)); }

TEST(TidyTest, SubfoldersIncludeOnlyLowerSubfolders) {
  EXPECT_CLEAN(CheckAll(CheckSubfolderOrder));
}

TEST(TidyTest, LargeLibrariesAreUsedOnlyInTheirFolders) {
  EXPECT_CLEAN(CheckAll(CheckLibraryBoundaries));
}

TEST(TidyTest, RaftHasNoThreadClockRandomSourceOrFile) { EXPECT_CLEAN(CheckAll(CheckRaftIsPure)); }

TEST(TidyTest, CoroutinesOutliveNoCaptures) { EXPECT_CLEAN(CheckAll(CheckCoroutines)); }

TEST(TidyTest, MainHeadersOpenWithTheirContract) { EXPECT_CLEAN(CheckAll(CheckContract)); }

TEST(TidyTest, HeadersHavePragmaOnce) { EXPECT_CLEAN(CheckAll(CheckPragmaOnce)); }

TEST(TidyTest, LinesAreAtMostHundredColumnsWide) { EXPECT_CLEAN(CheckAll(CheckLineLength)); }

TEST(TidyTest, NoTabs) { EXPECT_CLEAN(CheckAll(CheckNoTabs)); }

TEST(TidyTest, TodosNameTheirIssue) { EXPECT_CLEAN(CheckAll(CheckTodos)); }

TEST(TidyTest, CommentsNameTheirSubjects) { EXPECT_CLEAN(CheckAll(CheckSubjects)); }

TEST(TidyTest, NoTimeoutUsesTheWallClock) { EXPECT_CLEAN(CheckAll(CheckNoWallClockTimeouts)); }

TEST(TidyTest, ProtobufResultsAreChecked) { EXPECT_CLEAN(CheckAll(CheckProtobufResults)); }

TEST(TidyTest, TestsDoNotSleep) { EXPECT_CLEAN(CheckAll(CheckNoSleepInTests)); }

TEST(TidyTest, EverySourceIsNamedByCMake) { EXPECT_CLEAN(CheckNamedByCMake(Tree())); }

TEST(TidyTest, EveryHeaderIsIncluded) { EXPECT_CLEAN(CheckHeadersAreIncluded(Tree())); }

}  // namespace
}  // namespace kvorum::tidy
