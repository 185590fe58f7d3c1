// Tests deploy/lib/environment-file.bash. The expected values of the dialect "systemd-252" are
// those that systemd 252 reads from the same text.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <fstream>
#include <string>
#include <utility>
#include <vector>

#include "tests/e2e/process.h"

namespace kvorum::e2e {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::Not;

class EnvironmentFileTest : public ::testing::Test {
 protected:
  using Cases = std::vector<std::pair<std::string, std::string>>;

  // Runs `script` with the library loaded and `args` as its positional parameters.
  static CommandResult WithLibrary(const std::string& script, std::vector<std::string> args) {
    args.insert(args.begin(), {"bash", "-euc", ". \"$0\"; " + script,
                               KVORUM_SOURCE_DIR "/deploy/lib/environment-file.bash"});
    return RunCommand(args);
  }
  // The output is "[value of A][value of B]".
  CommandResult Parse(const std::string& text, const std::string& dialect) const {
    std::ofstream(dir_.path() + "/env", std::ios::binary) << text;
    return WithLibrary(
        R"(declare -A v=(); read_environment_file "$@" v; printf '[%s]' "${v[A]-}" "${v[B]-}")",
        {dir_.path() + "/env", dialect});
  }
  void ExpectValues(const Cases& cases, const std::string& dialect) const {
    for (const auto& [text, values] : cases) {
      const CommandResult result = Parse(text, dialect);
      EXPECT_EQ(result.out, values) << dialect << ": " << text << "\n" << result.err;
    }
  }

  ScratchDir dir_;
};

TEST_F(EnvironmentFileTest, BothDialectsFollowSystemd) {
  const Cases cases = {
      {"A=1\r\nB=2\r\n", "[1][2]"},
      {"A=1\rB=2", "[1][2]"},
      {"  A \t= 1 \t\nB= \"2 \" \n", "[1][2 ]"},
      {"A=1,\\\n  2\nB=\"3\\\n4\"", "[1,  2][34]"},
      {"A=1\nA=2\n#B=3\n ;B=4\n", "[2][]"},
      {"A=root:Xy$7kq9\nB=a&b|c;d>e#f", "[root:Xy$7kq9][a&b|c;d>e#f]"},
      {"A=pa$$word\nB=pa$text", "[pa$$word][pa$text]"},
      {"A='$(x) \\ \"'\nB=\"\\$(x) \\\" \\\\ \\n\"", "[$(x) \\ \"][$(x) \" \\ \\n]"},
      {"A=a\\\\\nB=b\\ ", "[a\\][b ]"},
      {"A='1\n2'\"3\"4\nB=it's", "[1\n234][it's]"},
      {"A=/my backups/\xc3\xa9\nB=", "[/my backups/\xc3\xa9][]"},
  };
  ExpectValues(cases, "systemd-252");
  ExpectValues(cases, "settings");
}

TEST_F(EnvironmentFileTest, SystemdDialectKeepsShellSyntaxAsText) {
  ExpectValues({{"A=1 # one\nB=${A}", "[1 # one][${A}]"},
                {"A={\"k\": \"v\"}\nB=~/x", "[{\"k\": \"v\"}][~/x]"},
                {"A=1\\\r\n2\r\nexport B=3", "[1][]"},
                {"# comment \\\nA=1\nB=2", "[][2]"}},
               "systemd-252");
  ExpectValues({{"# comment \\\nA=1\nB=2", "[1][2]"}}, "systemd-254");
  EXPECT_THAT(Parse("A=1\nexport B=2\n", "systemd-252").err, HasSubstr("/env:2: warning"));
  EXPECT_THAT(Parse("A=1\nB=\xe9\n", "systemd-252").err, HasSubstr("/env:2: invalid UTF-8"));
}

TEST_F(EnvironmentFileTest, SettingsAcceptExportAndAByteOrderMark) {
  ExpectValues({{"export A=1\n\texport  B='2'\n", "[1][2]"},
                {"A=1\nB=2\nexport A B\n", "[1][2]"},
                {"\xef\xbb\xbf# comment \\\nA=1", "[1][]"}},
               "settings");
}

TEST_F(EnvironmentFileTest, CommandSubstitutionIsRejectedWithItsLine) {
  for (const char* dialect : {"systemd-252", "settings"}) {
    for (const char* line : {"B=$(secret)", "B=\"x$(secret)\""}) {
      const CommandResult result = Parse(std::string("A='1\r\n2'\r\n") + line, dialect);
      EXPECT_EQ(result.exit_code, 1);
      EXPECT_THAT(result.err, HasSubstr("/env:3: B contains $(...)"));
    }
  }
}

// A shell reads each of these lines differently, so taking it as text would be a silent change.
TEST_F(EnvironmentFileTest, SettingsRejectOtherShellSyntaxWithoutPrintingValues) {
  for (const char* line :
       {"B=`secret`", "B=$A/secret", "B=\"${A}/secret\"", "B=/secret/$HOSTNAME", "B=${C:-secret}",
        "B=secret # why", "B='secret' # why", "B=secret C=2", "export B='secret' C=2",
        "B=secret; export B", "B=root:'secret'", "B=~/secret", "B='secret", "B=secret\\\r\nC=1",
        ". /etc/secret", "[ -e secret ] && B=1", "B+=secret"}) {
    const CommandResult result = Parse(std::string("A=1\n") + line + "\n", "settings");
    EXPECT_EQ(result.exit_code, 1) << line;
    EXPECT_THAT(result.err, AllOf(HasSubstr("/env:2: "), Not(HasSubstr("secret")))) << line;
  }
  EXPECT_THAT(Parse(std::string("A\0=\0", 4), "settings").err, HasSubstr("UTF-16"));
}

TEST_F(EnvironmentFileTest, PrintedLinesReadBackUnchanged) {
  for (const std::string value : {"http://a:1,b=2", " a ", "a\\", "'\"$(x)`y`&", "1\n2\r", ""}) {
    const std::string line = WithLibrary("print_environment_line A \"$1\"", {value}).out;
    EXPECT_EQ(Parse(line, "systemd-252").out, "[" + value + "][]") << line;
  }
}

}  // namespace
}  // namespace kvorum::e2e
