#include "cmd/cli/console_log.h"

#include <gtest/gtest.h>

#include <sstream>

#include "tests/testing/manual_clock.h"

namespace kvorum::utl {
namespace {

TEST(ConsoleLogTest, LinesMatchZapsConsoleFormat) {
  ManualClock clock;
  std::ostringstream out;
  cli::ConsoleLog log(out, clock);
  log.Info("plain", {}, {"a/utl/x.cc", 3});
  log.Warn("fields",
           {{"text", "a \"b\"\n<c>"},
            {"number", -1},
            {"list", std::vector<std::string>{"x", "y"}},
            {"yes", true}},
           {"utl/x.cc", 4});
  const std::string lines = out.str();
  const size_t end = lines.find('\n');
  EXPECT_EQ(lines.substr(0, 8), "2024-01-");  // The time zone is the host's.
  EXPECT_EQ(lines.substr(lines.find('\t'), end - lines.find('\t')), "\tinfo\tutl/x.cc:3\tplain");
  const std::string second = lines.substr(end + 1);
  EXPECT_EQ(second.substr(second.find('\t')),
            "\twarn\tutl/x.cc:4\tfields\t{\"text\": \"a \\\"b\\\"\\n<c>\", \"number\": -1, "
            "\"list\": [\"x\", \"y\"], \"yes\": true}\n");
}

}  // namespace
}  // namespace kvorum::utl
