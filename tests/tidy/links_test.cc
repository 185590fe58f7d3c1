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
using ::testing::Field;
using ::testing::SizeIs;

bool InTree(const std::string& path) { return fs::exists(fs::path(KVORUM_SOURCE_DIR) / path); }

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
