#include "cmd/cli/output.h"

#include <gtest/gtest.h>

#include "cmd/cli/table.h"
#include "tests/cmd/kvorumutl/tool_fixture.h"

namespace kvorum::utl {
namespace {

class OutputTest : public ToolTest {
 protected:
  const cli::Report report_{
      .columns = {{"hash", "1a", "Hash", "26"}, {"total keys", "7", "Keys", "7"}},
      .json = R"({"hash":26})"};
};

TEST_F(OutputTest, PrintsEachFormat) {
  EXPECT_EQ(cli::Print(report_, "simple", context()).code, 0);
  EXPECT_EQ(cli::Print(report_, "json", context()).code, 0);
  EXPECT_EQ(cli::Print(report_, "fields", context()).code, 0);
  EXPECT_EQ(out(), "1a, 7\n{\"hash\":26}\n\"Hash\" : 26\n\"Keys\" : 7\n");
}

TEST_F(OutputTest, TableCentersHeadersAndRightAlignsCells) {
  EXPECT_EQ(cli::TableText({"hash", "rev"}, {{"1", "123456"}, {"née", ""}}),
            "┌──────┬────────┐\n"
            "│ HASH │  REV   │\n"
            "├──────┼────────┤\n"
            "│    1 │ 123456 │\n"
            "│  née │        │\n"
            "└──────┴────────┘\n");
}

TEST_F(OutputTest, UnknownFormatsExitWith4) {
  EXPECT_EQ(cli::CheckFormat("protobuf").code, 0);
  EXPECT_EQ(cli::Print(report_, "protobuf", context()).code, 4);
  EXPECT_EQ(cli::Print(report_, "protobuf", context()).error,
            "protobuf not supported as output format");
  EXPECT_EQ(cli::CheckFormat("yaml").code, 4);
  EXPECT_EQ(cli::CheckFormat("yaml").error, "unsupported output format");
  EXPECT_EQ(out(), "");
}

}  // namespace
}  // namespace kvorum::utl
