#include "cmd/cli/console_log.h"

#include <gtest/gtest.h>

#include <source_location>
#include <sstream>

#include "base/strings.h"
#include "tests/testing/manual_clock.h"

namespace kvorum::utl {
namespace {

TEST(ConsoleLogTest, LinesMatchZapsConsoleFormat) {
  ManualClock clock;
  std::ostringstream out;
  cli::ConsoleLog log(out, clock);
  const std::source_location here = std::source_location::current();
  log.Info("plain");
  log.Warn("fields",
           {{"text", "a \"b\"\n<c>"},
            {"number", -1},
            {"list", std::vector<std::string>{"x", "y"}},
            {"yes", true}},
           here);
  const std::string lines = out.str();
  const size_t end = lines.find('\n');
  EXPECT_EQ(lines.substr(0, 8), "2024-01-");  // The time zone is the host's.
  EXPECT_EQ(lines.substr(lines.find('\t'), end - lines.find('\t')),
            StrCat("\tinfo\tcli/console_log_test.cc:", here.line() + 1, "\tplain"));
  const std::string second = lines.substr(end + 1);
  EXPECT_EQ(second.substr(second.find('\t')),
            StrCat("\twarn\tcli/console_log_test.cc:", here.line(),
                   "\tfields\t{\"text\": \"a \\\"b\\\"\\n<c>\", \"number\": -1, "
                   "\"list\": [\"x\", \"y\"], \"yes\": true}\n"));
}

}  // namespace
}  // namespace kvorum::utl
