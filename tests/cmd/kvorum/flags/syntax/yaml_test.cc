// YAML to JSON. The expected JSON is what sigs.k8s.io/yaml 1.6.0 makes of the same text.

#include "cmd/kvorum/flags/syntax/yaml.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

#include "base/strings.h"

namespace kvorum::flags {
namespace {

using ::testing::HasSubstr;

std::string ToJson(std::string_view yaml) {
  const StatusOr<Yaml> parsed = ParseYaml(yaml);
  return parsed.ok() ? parsed->json.dump() : std::string(ToStd(parsed.status().message()));
}

TEST(YamlTest, InfersScalarTypes) {
  const std::vector<std::pair<std::string, std::string>> cases = {
      {"5", "5"},
      {"-5", "-5"},
      {"+5", "5"},
      {"010", "8"},
      {"08", "8"},
      {"0x1F", "31"},
      {"0b101", "5"},
      {"1_000", "1000"},
      {"18446744073709551615", "18446744073709551615"},
      {"1.0", "1"},
      {"1e3", "1000"},
      {"1.50", "1.5"},
      {".5", "0.5"},
      {"yes", "true"},
      {"Off", "false"},
      {"y", "true"},
      {"~", "null"},
      {"", "null"},
      {"Null", "null"},
      {"nULL", "\"nULL\""},
      {"tRUE", "\"tRUE\""},
      {"1.2.3", "\"1.2.3\""},
      {"1:30", "\"1:30\""},
      {"5s", "\"5s\""},
      {"0x", "\"0x\""},
      {"2024-01-31", "\"2024-01-31\""},
      {"1e999", "\"1e999\""},
      {"nan", "\"nan\""},
      {"'5'", "\"5\""},
      {"\"yes\"", "\"yes\""},
      {"!!str 5", "\"5\""},
      {"!!int \"5\"", "5"},
      {"!!float 5", "5"},
      {"a b  # c", "\"a b\""},
      {"a#b", "\"a#b\""},
      {"http://a:1,http://b:2", "\"http://a:1,http://b:2\""},
      {"|\n  a\n  b\n", "\"a\\nb\\n\""},
      {">-\n  a\n  b\n", "\"a b\""},
  };
  for (const auto& [yaml, json] : cases) {
    EXPECT_EQ(ToJson("k: " + yaml), "{\"k\":" + json + "}") << yaml;
  }
}

TEST(YamlTest, CollectionsKeysAndMerges) {
  EXPECT_EQ(ToJson(""), "null");
  EXPECT_EQ(ToJson("# nothing\n"), "null");
  EXPECT_EQ(ToJson("a: [1, b, ~]\nc:\n- d: e\n  f:\n- g\n"),
            R"({"a":[1,"b",null],"c":[{"d":"e","f":null},"g"]})");
  EXPECT_EQ(ToJson("{\"a\": {\"b\": [true]}}"), R"({"a":{"b":[true]}})");
  EXPECT_EQ(ToJson("5: a\ntrue: b\n"), R"({"5":"a","true":"b"})");
  EXPECT_EQ(ToJson("a: 1\na: 2\n"), R"({"a":2})") << "the last counts";
  EXPECT_EQ(ToJson("x: &x {a: 1, b: 2}\nz:\n  <<: *x\n  b: 3\n"),
            R"({"x":{"a":1,"b":2},"z":{"a":1,"b":3}})");
  EXPECT_EQ(ToJson("long-key: &x\n  a: 1\n"), R"({"long-key":{"a":1}})") << "left of the anchor";
  EXPECT_EQ(ToJson("<<: [{a: 1}, {a: 2, b: 2}]\n"), R"({"a":1,"b":2})") << "the first counts";
  EXPECT_THAT(ToJson("<<: 5\n"), HasSubstr("map merge requires map"));
  EXPECT_THAT(ToJson("~: 5\n"), HasSubstr("invalid map key"));
}

TEST(YamlTest, OnlyTheFirstDocumentCounts) {
  EXPECT_FALSE(ParseYaml("a: 1\n")->more);
  EXPECT_FALSE(ParseYaml("---\na: 1\n...\n")->more);
  EXPECT_TRUE(ParseYaml("a: 1\n---\nb: 2\n")->more);
  EXPECT_EQ(ToJson("a: 1\n---\nb: 2\n"), R"({"a":1})");
}

TEST(YamlTest, ErrorsIncludeLocationAndCause) {
  const std::vector<std::pair<std::string, std::string>> cases = {
      {"a: 1\nb: c: d\n", "yaml: line 2: mapping values are not allowed in this context"},
      {"a: 1\nb: @x\n", "yaml: line 2: found character that cannot start any token"},
      {"a: [1]\n\t\n", "yaml: line 2: found character that cannot start any token"},
      {"a: 1\nb: 'x\n", "yaml: line 3: found unexpected end of stream"},
      {"a: 1\nb:2\n", "yaml: line 3: could not find expected ':'"},
      {"a: 1\n\tb: 2\n", "yaml: line 2: found a tab character that violates indentation"},
      {"a: 'b'\n- c\n", "yaml: line 1: did not find expected key"},
      {", a: 1\n", "yaml: did not find expected node content"},
      {"a: \"caf\xe9\"\n", "yaml: invalid trailing UTF-8 octet"},
      {"a: b\x01\n", "yaml: control characters are not allowed"},
      {"a: *x\n", "yaml: unknown anchor 'x' referenced"},
      {"a: &x [*x]\n", "yaml: anchor 'x' value contains itself"},
      {"a: .inf\n", "json: unsupported value: +Inf"},
      {"a: !!int x\n", "yaml: cannot decode !!str `x` as a !!int"},
  };
  for (const auto& [yaml, error] : cases) EXPECT_EQ(ToJson(yaml), error) << yaml;
}

// Each of these inputs once made a YAML parser loop forever.
TEST(YamlTest, TerminatesOnTruncatedInput) {
  for (const char* text :
       {"{:", "[:", "{# ke\ny{:", "[", "{", "- [a, {b", "a: \"", "? ", "&", "!"}) {
    (void)ParseYaml(text);
  }
}

}  // namespace
}  // namespace kvorum::flags
