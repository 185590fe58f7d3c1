// Tests how tables, logs and error messages display text that users have chosen.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <sstream>
#include <string>

#include "base/log/log_format.h"
#include "base/url_credentials.h"
#include "base/utf8.h"
#include "cmd/cli/printable.h"
#include "cmd/cli/program.h"
#include "cmd/cli/table.h"

namespace kvorum::cli {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

// Returns the standard error of a command that fails with its argument as the message.
std::string ErrorOutputOf(std::vector<std::string> words) {
  Command root = {.name = "tool"};
  root.commands.push_back({.name = "fail",
                           .flags = {{.name = "output"}},
                           .run = [](const Invocation& invocation, const CommandContext&) {
                             return Ending{.code = 1, .error = invocation.args.at(0)};
                           }});
  AddStandardCommands(&root);
  words.insert(words.begin(), {"tool", "fail"});
  std::ostringstream err;
  RunProgram(root, words, {.out = &err, .err = &err});
  return err.str();
}

TEST(TerminalTextTest, WideAndCombiningCharactersKeepColumnsAligned) {
  const std::string table = TableText({"k"}, {{"日本語"}, {"e\u0301"}, {"\U0001f600"}}, 1);
  EXPECT_THAT(table, HasSubstr("│ 日本語 │\n│ e\u0301      │\n│ \U0001f600     │\n└────────┘"));
}

TEST(TerminalTextTest, DifferentNamesLookDifferent) {
  const std::string half(100, 'k');
  EXPECT_NE(PrintableCell(half + "a" + half), PrintableCell(half + "b" + half));
  EXPECT_EQ(PrintableName(half + "a" + half), half + "a" + half);
  EXPECT_NE(PrintableCell("a\n"), PrintableCell("a\\n"));
  EXPECT_EQ(PrintableCell("a "), "a\\x20");
  std::string accents;
  for (int i = 0; i < 100; ++i) accents += "é";
  EXPECT_THAT(PrintableCell(accents), Not(HasSubstr("\\x")));
}

TEST(TerminalTextTest, NoOutputPassesAControlCharacter) {
  for (const uint32_t code : {0x1bu, 0x85u, 0x9bu, 0x61cu, 0x200fu, 0x2028u, 0x202eu, 0x2066u}) {
    std::string raw;
    AppendRune(code, &raw);
    for (const log::LineFormat format : {log::LineFormat::kJson, log::LineFormat::kConsole}) {
      EXPECT_THAT(log::FormatPayload(format, raw, {{"field", raw}}), Not(HasSubstr(raw))) << code;
    }
    EXPECT_THAT(PrintableCell(raw) + ErrorOutputOf({raw}), Not(HasSubstr(raw))) << code;
  }
}

TEST(TerminalTextTest, ErrorsMaskPasswordsEvenInInvalidUrls) {
  EXPECT_EQ(ErrorOutputOf({"http://u:p@a:1"}), "Error: http://***@a:1\n");
  EXPECT_EQ(MaskUrlCredentials("parse \"http://u:p/w#d@a:1\""), "parse \"http://***@a:1\"");
  for (const char* text :
       {"http://a:1/x@y", "http://[::1]:1/x@y", "http://a:1,http://b/@", "s3://b/c:d@e"}) {
    EXPECT_EQ(MaskUrlCredentials(text), text);
  }
}

TEST(TerminalTextTest, DoubtfulFlagsCauseAWarning) {
  EXPECT_THAT(ErrorOutputOf({"x", "--output=a", "--output=b"}), HasSubstr("only the last value"));
  EXPECT_THAT(ErrorOutputOf({"x", "--output=s3://b/k"}), HasSubstr("takes a local path"));
  EXPECT_EQ(ErrorOutputOf({"x", "--output=a", "--output=a"}), "Error: x\n");
}

}  // namespace
}  // namespace kvorum::cli
