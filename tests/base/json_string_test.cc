#include "base/json_string.h"

#include <gtest/gtest.h>

namespace kvorum {
namespace {

std::string QuotedIn(JsonDialect dialect, std::string_view text) {
  std::string out;
  AppendJsonString(&out, text, dialect);
  return out;
}

TEST(JsonStringTest, AllDialectsEscapeQuotesAndControlCharacters) {
  for (const JsonDialect dialect : {JsonDialect::kGo, JsonDialect::kZap, JsonDialect::kProtobuf}) {
    EXPECT_EQ(QuotedIn(dialect, ""), R"("")");
    EXPECT_EQ(QuotedIn(dialect, "a\"\\\n\r\t"), R"("a\"\\\n\r\t")");
    EXPECT_EQ(QuotedIn(dialect, std::string_view("\0\x1f", 2)), R"("\u0000\u001f")");
    EXPECT_EQ(QuotedIn(dialect, "/\u00e9\ufffd"), "\"/\u00e9\ufffd\"");
  }
}

TEST(JsonStringTest, GoEscapesHtmlAndLineSeparators) {
  EXPECT_EQ(GoJsonString("<a&b>"), R"("\u003ca\u0026b\u003e")");
  EXPECT_EQ(GoJsonString("\b\f\n\r\t\x01\x7f"), "\"\\b\\f\\n\\r\\t\\u0001\x7f\"");
  EXPECT_EQ(GoJsonString("\u2028\u2029"), R"("\u2028\u2029")");
  EXPECT_EQ(GoJsonString("\xff"
                         "a\xc3"),
            R"("\ufffda\ufffd")");
  EXPECT_EQ(GoJsonString("\xed\xa0\x80"), R"("\ufffd\ufffd\ufffd")");
  EXPECT_EQ(GoJsonString("\u00e9\U0001F600"), "\"\u00e9\U0001F600\"");
}

TEST(JsonStringTest, ZapHasNoShortEscapesForBackspaceAndFormFeed) {
  EXPECT_EQ(QuotedIn(JsonDialect::kZap, "\b\f\xff"), R"("\u0008\u000c\ufffd")");
  EXPECT_EQ(QuotedIn(JsonDialect::kZap, "<&>\u2028"), R"("<&>\u2028")");
}

TEST(JsonStringTest, ProtobufWritesTheReplacementCharacterUnescaped) {
  EXPECT_EQ(QuotedIn(JsonDialect::kProtobuf, "\b\f\xff"), "\"\\b\\f\ufffd\"");
  EXPECT_EQ(QuotedIn(JsonDialect::kProtobuf, "<&>\u2028"), "\"<&>\u2028\"");
}

}  // namespace
}  // namespace kvorum
