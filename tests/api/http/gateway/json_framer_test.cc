#include "api/http/gateway/json_framer.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace kvorum::api {
namespace {

using protojson::kJsonMaxNesting;

constexpr size_t kMax = 1 << 20;

// Splits `body`, fed in chunks of `chunk` bytes, into JSON values. An error is appended as the last
// item, prefixed with "! ".
std::vector<std::string> Cut(const std::string& body, size_t chunk = kMax, size_t limit = kMax) {
  using State = JsonFramer::State;
  JsonFramer framer(limit);
  std::vector<std::string> values;
  State state = State::kMore;
  for (size_t at = 0; at < body.size() && state != State::kError; at += chunk) {
    std::string_view bytes = std::string_view(body).substr(at, chunk);
    while ((state = framer.Feed(&bytes)) == State::kValue) values.push_back(framer.TakeValue());
  }
  if (state != State::kError) state = framer.End();
  if (state == State::kValue) values.push_back(framer.TakeValue());
  if (state == State::kError)
    values.push_back(framer.too_large() ? "! large" : "! " + framer.error());
  return values;
}

using CutValues = std::vector<std::string>;

TEST(JsonFramerTest, SplitsConsecutiveValues) {
  EXPECT_EQ(Cut(""), CutValues());
  EXPECT_EQ(Cut(" \t\r\n"), CutValues());
  EXPECT_EQ(Cut(" {} "), CutValues({"{}"}));
  EXPECT_EQ(Cut("{}{}\n[1,2]"), CutValues({"{}", "{}", "[1,2]"}));
  EXPECT_EQ(Cut(R"({"a":"}\"{"}"x")"), CutValues({R"({"a":"}\"{"})", "\"x\""}));
  EXPECT_EQ(Cut("1 2.5e-3 -0 true"), CutValues({"1", "2.5e-3", "-0", "true"}));
  EXPECT_EQ(Cut("truefalse null"), CutValues({"true", "false", "null"}));
  EXPECT_EQ(Cut("{ \"a\" : [ 1 , { } ] }"), CutValues({"{ \"a\" : [ 1 , { } ] }"}));
  EXPECT_EQ(Cut("\"\xff\x80\""), CutValues({"\"\xff\x80\""}));  // It does not validate UTF-8.
}

// The expected texts come from etcd's responses.
TEST(JsonFramerTest, ErrorMessagesMatchGo) {
  const std::pair<std::string, std::string> cases[] = {
      {"{", "unexpected EOF"},
      {"{\"a", "unexpected EOF"},
      {"tru", "unexpected EOF"},
      {"-", "unexpected EOF"},
      {"1.", "unexpected EOF"},
      {"1e", "unexpected EOF"},
      {"}", "invalid character '}' looking for beginning of value"},
      {"{,}", "invalid character ',' looking for beginning of object key string"},
      {"{\"a\":1,}", "invalid character '}' looking for beginning of object key string"},
      {"{k:1}", "invalid character 'k' looking for beginning of object key string"},
      {"{'k':1}", "invalid character '\\'' looking for beginning of object key string"},
      {"{\"a\" 1}", "invalid character '1' after object key"},
      {"{\"a\":1 2}", "invalid character '2' after object key:value pair"},
      {"[1 2]", "invalid character '2' after array element"},
      {"[1,]", "invalid character ']' looking for beginning of value"},
      {"\"\n\"", "invalid character '\\n' in string literal"},
      {"\"\\x\"", "invalid character 'x' in string escape code"},
      {"\"\\u12g\"", "invalid character 'g' in \\u hexadecimal character escape"},
      {"trux", "invalid character 'x' in literal true (expecting 'e')"},
      {"nil", "invalid character 'i' in literal null (expecting 'u')"},
      {"fa ", "invalid character ' ' in literal false (expecting 'l')"},
      {"-a", "invalid character 'a' in numeric literal"},
      {"{\"a\":01}", "invalid character '1' after object key:value pair"},
      {"1.x", "invalid character 'x' after decimal point in numeric literal"},
      {"1e+x", "invalid character 'x' in exponent of numeric literal"},
      {"\xc3\xa4", "invalid character '\xc3\x83' looking for beginning of value"},
  };
  for (const auto& [body, error] : cases) EXPECT_EQ(Cut(body), CutValues({"! " + error})) << body;
}

TEST(JsonFramerTest, ResultIsIndependentOfChunkBoundaries) {
  const std::string bodies[] = {
      "{}{}\n[1,2]", R"( {"a":"}\"{\u12aB"} "x" 1 2.5e-3 -0 true null{"b":[{},[[]]]})",
      "{\"a\":1,}",  "[1 2]",
      "tru",         "12",
      "\"\\ud800\"", "1.5e+7{\"x\":-1.25}"};
  for (const std::string& body : bodies) {
    for (size_t chunk = 1; chunk <= body.size(); ++chunk) {
      EXPECT_EQ(Cut(body, chunk), Cut(body)) << body << " in pieces of " << chunk;
    }
  }
}

TEST(JsonFramerTest, NestingIsBounded) {
  const std::string deepest = std::string(kJsonMaxNesting, '[') + std::string(kJsonMaxNesting, ']');
  EXPECT_EQ(Cut(deepest), CutValues({deepest}));
  EXPECT_EQ(Cut("[" + deepest), CutValues({"! invalid character '[' exceeded max depth"}));
  EXPECT_EQ(Cut(std::string(kMax - 1, '{')),
            CutValues({"! invalid character '{' looking for beginning of object key string"}));
}

TEST(JsonFramerTest, BoundsValueSizeAndDiscardsWhitespace) {
  EXPECT_EQ(Cut(std::string(1000, ' ') + "[1,2]" + std::string(1000, ' ') + "[3,4]", 7, 5),
            CutValues({"[1,2]", "[3,4]"}));
  EXPECT_EQ(Cut("[1,2,3]", 7, 5), CutValues({"! large"}));
  EXPECT_EQ(Cut("[1,2,3]", 1, 5), CutValues({"! large"}));
}

}  // namespace
}  // namespace kvorum::api
