// Tests the console format. log_test.cc tests the JSON format.

#include "base/log/log_format.h"

#include <gtest/gtest.h>

#include <cstdlib>
#include <ctime>

namespace kvorum::log {
namespace {

// 2023-11-14T22:13:20.000042Z
constexpr WallTime kMoment{std::chrono::microseconds(1700000000000042)};

struct ConsoleEntry {
  std::string_view logger = {};
  std::string_view msg;
  Fields fields = {};
};

std::string Console(const ConsoleEntry& entry) {
  const std::string line = FormatLine(
      LineFormat::kConsole, {.time = kMoment, .logger = entry.logger, .caller = "main/main.cc:12"},
      FormatPayload(LineFormat::kConsole, entry.msg, entry.fields));
  const std::string begin = "\tinfo\t";
  const size_t at = line.find(begin);
  EXPECT_EQ(line.find("2023-11-1"), 0u) << line;
  return line.substr(at + begin.size());
}

TEST(ConsoleFormatTest, SeparatesColumnsWithTabs) {
  EXPECT_EQ(Console({.msg = "m"}), "main/main.cc:12\tm\n");
  EXPECT_EQ(Console({.logger = "raft", .msg = "m"}), "raft\tmain/main.cc:12\tm\n");
}

TEST(ConsoleFormatTest, FieldsAreSpacedJson) {
  const std::vector<std::string> list = {"a", "b"};
  const Fields fields = {{"n", 1}, {"list", list}, {"text", "a\"b"}, {"took", Duration(1500)}};
  EXPECT_EQ(Console({.msg = "m", .fields = fields}),
            "main/main.cc:12\tm\t"
            R"({"n": 1, "list": ["a", "b"], "text": "a\"b", "took": "1.5µs"})"
            "\n");
}

TEST(LogPayloadTest, MasksUrlCredentialsInMessagesFieldsListsAndErrors) {
  const std::string url = "http://anna:secret@a:2380";
  const std::vector<std::string> urls = {url};
  const Status error = absl::UnavailableError(url + "/version: refused");
  const Fields fields = {{"address", url}, {"urls", urls}, {"error", error}};
  EXPECT_EQ(FormatPayload(LineFormat::kJson, url, fields),
            R"("msg":"http://***@a:2380","address":"http://***@a:2380",)"
            R"("urls":["http://***@a:2380"],"error":"http://***@a:2380/version: refused")");
  EXPECT_EQ(FormatPayload(LineFormat::kConsole, url, fields),
            "http://***@a:2380\t"
            R"({"address": "http://***@a:2380", "urls": ["http://***@a:2380"], )"
            R"("error": "http://***@a:2380/version: refused"})");
}

TEST(ConsoleFormatTest, PrintsTheStackOnSeparateLines) {
  char f[] = "f";
  char g[] = "g";
  void* const stack[] = {f, g};
  std::string payload = "m";
  AppendStack(
      LineFormat::kConsole, stack,
      [](void* frame) { return std::string(static_cast<char*>(frame)); }, &payload);
  EXPECT_EQ(payload, "m\nf\ng");
}

}  // namespace
}  // namespace kvorum::log
