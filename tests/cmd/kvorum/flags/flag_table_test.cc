// Tests the properties of the flag table that the compiler cannot check.

#include "cmd/kvorum/flags/flag_table.h"

#include <absl/strings/ascii.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <fstream>
#include <set>
#include <sstream>
#include <string>
#include <type_traits>

#include "base/strings.h"
#include "cmd/kvorum/flags/flag_values.h"
#include "cmd/kvorum/flags/help.h"
#include "cmd/kvorum/flags/make_config.h"
#include "tests/testing/expect_ok.h"

namespace kvorum::flags {
namespace {

static_assert(!std::is_constructible_v<Field, int*> && !std::is_constructible_v<Field, bool>);

// Returns the text of every flag's field after the conversion.
Strings ResolvedTexts(const FlagValues& values) {
  std::vector<LogLine> lines;
  Settings settings = Resolve(values, &lines);
  Strings texts;
  for (const FlagDefinition& flag : FlagTable(settings)) texts.push_back(flag.field.Text());
  return texts;
}

TEST(FlagTableTest, RowsShareNoNameKeyOrField) {
  std::set<std::string_view> names;
  std::set<std::string> keys;
  std::set<Field::Pointer> fields;
  const FlagValues values;
  for (const Flag& flag : values.flags) {
    EXPECT_TRUE(flag.name.empty() || names.insert(flag.name).second) << flag.name;
    const bool discarded = std::holds_alternative<std::monostate>(flag.field.pointer);
    EXPECT_TRUE(discarded || fields.insert(flag.field.pointer).second) << flag.name;
    if (const std::optional<ConfigKey>& key = flag.traits.key) {
      const std::string path = StrCat(key->section, ".", key->name.empty() ? flag.name : key->name);
      EXPECT_TRUE(keys.insert(absl::AsciiStrToLower(path)).second) << path;
    }
  }
}

TEST(FlagTableTest, HelpShowsTheInitializersOfTheFields) {
  const std::string help = FlagListText();
  for (const char* line :
       {"--audit-log-max-files '10'", "--backup-retention '168h'", "--compact-hash-check-time '1m'",
        "--grpc-keepalive-timeout '20s'", "--warning-apply-duration '100ms'",
        "--auth-token-ttl '300'", "--cors '*'", "--pre-vote 'true'",
        "--max-concurrent-streams '4294967295'", "--watch-progress-notify-interval '0s'"}) {
    EXPECT_THAT(help, ::testing::HasSubstr(StrCat("\n  ", line, "\n")));
  }
}

TEST(FlagTableTest, AnEtcdDefaultHasTheEffectOfTheInitializer) {
  FlagValues values;
  const Strings expected = ResolvedTexts(values);
  for (Flag& flag : values.flags) {
    if (flag.traits.etcd_default.empty()) continue;
    ASSERT_OK(flag.Set(flag.traits.etcd_default));
    EXPECT_EQ(ResolvedTexts(values), expected) << flag.name;
  }
}

TEST(FlagTableTest, TheManualListsEveryFlagThatEtcdLacks) {
  std::ostringstream page;
  page << std::ifstream(DOCS_DIR "/configuration.md").rdbuf();
  const std::string text = page.str();
  const FlagValues values;
  for (const Flag& flag : values.flags) {
    if (!flag.IsOwn()) continue;
    EXPECT_NE(text.find(StrCat("`--", flag.name, "`")), std::string::npos)
        << "docs/configuration.md lacks --" << flag.name;
  }
}

}  // namespace
}  // namespace kvorum::flags
