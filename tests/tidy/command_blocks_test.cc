#include "tests/tidy/command_blocks.h"

#include <gtest/gtest.h>

#include "tests/tidy/pages.h"

namespace kvorum::tidy {
namespace {

std::string BlockFindings(const std::string& commands) {
  return ToString(CheckCommandBlocks({"a.md", "text\n```sh\n" + commands + "\n```\n"}));
}

TEST(CommandBlocks, AcceptsBlocksThatStopAtTheFirstError) {
  for (const char* commands : {
           "a --flag \\\n  value  # one; two",
           "a &&  # why\nb |\n  c",
           "name=m1 address=10.0.0.1\nexport A=\"1\"  # why\nunset B\na",
           "cat >>file <<'END' &&\nA=it's\nb; c\nEND\nd",
           "a --start 'b;\n  c'",
           "A=1\nB=2",
           "x=1\n( set -euo pipefail\nid=$(a | b)\nuntil c; do d; done\ne 'f && g'\n)",
       }) {
    EXPECT_EQ(BlockFindings(commands), "") << commands;
  }
}

TEST(CommandBlocks, RejectsBlocksThatContinueOrCloseTheShell) {
  for (const char* commands : {
           "a\nb",
           "a; b",
           "a &&\nb\nc",
           "a # &&\nb",
           "a || true &&\nb",
           "A=1 a\nb",
           "id=$(a)\nb",
           "id=\"$(a)\"\nb",
           "id=$(a | b) &&\nc",
           "cat >>file <<END\nA=1\nEND\nb",
           "set -e\na\nb",
           "set -e &&\na",
           "( set -euo pipefail\na && b\nc\n)",
           "( set -euo pipefail\na\n)\nb",
           "a\n( set -euo pipefail\nb\n)",
       }) {
    EXPECT_TRUE(BlockFindings(commands).starts_with("a.md:2: ")) << commands;
  }
}

TEST(TidyTest, CommandBlocksStopAtTheirFirstError) {
  for (const SourceFile& page : ReadPages()) EXPECT_EQ(ToString(CheckCommandBlocks(page)), "");
}

}  // namespace
}  // namespace kvorum::tidy
