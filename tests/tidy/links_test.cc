// Tests the rules of links.h on known-bad snippets and on the pages of the source tree.

#include "tests/tidy/links.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>

#include "tests/tidy/pages.h"

namespace kvorum::tidy {
namespace {

namespace fs = std::filesystem;
using ::testing::Contains;
using ::testing::ElementsAre;
using ::testing::Field;
using ::testing::SizeIs;

bool InTree(const std::string& path) { return fs::exists(fs::path(KVORUM_SOURCE_DIR) / path); }

// Returns the pages and every other text file that can name one: sources, scripts, units, alerts
// and the chart. The tests in this folder name pages that do not exist.
std::vector<SourceFile> ReadTextFiles() {
  const fs::path root = KVORUM_SOURCE_DIR;
  std::vector<SourceFile> files = ReadPages();
  const auto add = [&](const fs::path& path) {
    if (path.extension() == ".md" || path.parent_path() == root / "tests/tidy") return;
    SourceFile file = ReadSourceFile(root, path);
    if (file.text.find('\0') == std::string::npos) files.push_back(std::move(file));
  };
  add(root / "CMakeLists.txt");
  add(root / "dev");
  for (const fs::path& path : FilesUnder(root / ".ci")) add(path);
  for (const std::string& folder : kFolders) {
    for (const fs::path& path : FilesUnder(root / folder)) add(path);
  }
  return files;
}

TEST(Links, AnchorsMatchGitHub) {
  EXPECT_EQ(AnchorOf("On disk, `x_y`"), "on-disk-x_y");
  EXPECT_EQ(AnchorOf("TLS and HTTP/2"), "tls-and-http2");
  EXPECT_EQ(AnchorOf("A - B"), "a---b");
}

TEST(Links, TargetsMustExist) {
  const auto check = [](std::string text) {
    const std::vector<SourceFile> pages = {{"docs/a.md", std::move(text)},
                                           {"docs/b.md", "# B\n## Two\n## Two\n```\n# no\n```\n"}};
    return CheckLinks(pages, [](const std::string& path) {
      return path == "docs/a.md" || path == "docs/b.md" || path == "LICENSE";
    });
  };
  EXPECT_THAT(check("[b](b.md) [b](b.md#two-1) [l](../LICENSE) [web](https://a.test/x)"),
              SizeIs(0));
  EXPECT_THAT(check("# Here\n[here](#here)"), SizeIs(0));
  EXPECT_THAT(check("`[b](c.md)` and\n```\n[b](c.md)\n```\n"), SizeIs(0));
  EXPECT_THAT(check("```\n```\nsome\n[b](c.md)"), Contains(Field(&Finding::line, 4u)));
  EXPECT_THAT(check("[b](LICENSE)"), SizeIs(1));
  EXPECT_THAT(check("[b](b.md#no)"), SizeIs(1));
  EXPECT_THAT(check("[b](#two)"), SizeIs(1));
}

TEST(Links, NamedFilesMustExist) {
  const auto check = [](std::string text) {
    return CheckNamedFiles({"a.md", std::move(text)}, {"raft"},
                           [](const std::string& path) { return path == "raft/log.h"; });
  };
  EXPECT_THAT(check("`raft/log.h`, `raft/*.cc`, `member/x`, `raft/a b`"), SizeIs(0));
  EXPECT_THAT(check("`x`\n`raft/gone.h`"), Contains(Field(&Finding::line, 2u)));
}

TEST(Links, NamedPagesMustExist) {
  const auto check = [](std::string text) {
    return CheckNamedPages({{"a.cc", std::move(text)}},
                           {{"docs/s3.md", "# The URL\n"}, {"SECURITY.md", "## Limits\n"}},
                           {"docs"});
  };
  EXPECT_THAT(check("See docs/s3.md. (docs/s3.md#the-url) SECURITY.md#limits"), SizeIs(0));
  EXPECT_THAT(check("sum.md5 docs/x.mdx etcd/docs/x.md format.md [x](docs/x.md)"), SizeIs(0));
  EXPECT_THAT(check("x\n\"see docs/gone.md\""), ElementsAre(Field(&Finding::line, 2u)));
  EXPECT_THAT(check("See docs/s3.md#the-uri."), SizeIs(1));
  EXPECT_THAT(check("docs/s3.md#"), SizeIs(1));
  EXPECT_THAT(check("SECURITY.md#gone"), SizeIs(1));
  EXPECT_THAT(check("/usr/share/doc/kvorum/docs/gone.md"), SizeIs(1));
}

TEST(Links, PagesMustBeListedInTheirFolder) {
  const auto check = [](std::string map) {
    return CheckPagesAreListed({{"README.md", "[manual](docs/README.md) [a](docs/a.md)"},
                                {"docs/README.md", std::move(map)},
                                {"docs/a.md", ""},
                                {"docs/design/README.md", "[b](b.md)"},
                                {"docs/design/b.md", ""}});
  };
  EXPECT_THAT(check("[a](a.md#x) [design](design/README.md)"), SizeIs(0));
  EXPECT_THAT(check("`a.md` [design](design/README.md)"),
              ElementsAre(Field(&Finding::path, "docs/a.md")));
  EXPECT_THAT(check("[a](a.md)"), ElementsAre(Field(&Finding::path, "docs/design/README.md")));
}

TEST(TidyTest, EveryPageIsOnTheMap) {
  const Findings findings = CheckPagesAreListed(ReadPages());
  EXPECT_TRUE(findings.empty()) << "\n" << ToString(findings);
}

TEST(TidyTest, PagesNamedInMessagesAndCommentsExist) {
  const std::vector<SourceFile> files = ReadTextFiles();
  ASSERT_THAT(files, Contains(Field(&SourceFile::path, "deploy/monitoring/alerts.yaml")));
  std::vector<SourceFile> pages = ReadPages();
  pages.push_back(
      {"docs/JOURNAL_NATIVE_PROTOCOL.md", ""});  // A comment cites this page of systemd.
  const Findings findings = CheckNamedPages(files, pages, kFolders);
  EXPECT_TRUE(findings.empty()) << "\n" << ToString(findings);
}

TEST(TidyTest, DocLinksResolve) {
  const std::vector<SourceFile> pages = ReadPages();
  ASSERT_THAT(pages, Contains(Field(&SourceFile::path, "README.md")));
  Findings findings = CheckLinks(pages, InTree);
  for (const SourceFile& page : pages) {
    for (Finding& finding : CheckNamedFiles(page, kFolders, InTree)) {
      findings.push_back(std::move(finding));
    }
  }
  EXPECT_TRUE(findings.empty()) << "\n" << ToString(findings);
}

}  // namespace
}  // namespace kvorum::tidy
