#include "cmd/cli/complete.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/cmd/kvorumutl/tool_fixture.h"

namespace kvorum::utl {
namespace {

class CompleteTest : public ToolTest {
 protected:
  // Returns the completions that a shell receives, without descriptions.
  std::string Completions(std::vector<std::string> words) {
    words.insert(words.begin(), {"etcdutl", "__completeNoDesc"});
    EXPECT_EQ(RunWords(words), 0);
    std::string completions = out();
    std::replace(completions.begin(), completions.end(), '\n', ' ');
    return completions;
  }
};

TEST_F(CompleteTest, CompletesCommandsFlagsAndValues) {
  EXPECT_EQ(Completions({""}), "completion defrag hashkv help migrate snapshot version :4 ");
  EXPECT_EQ(Completions({"snapshot", ""}), "restore status :4 ");
  EXPECT_EQ(Completions({"snapshot", "re"}), "restore :4 ");
  EXPECT_EQ(Completions({"hashkv", "-"}), "--timeout --write-out -w --help -h --rev :4 ");
  EXPECT_EQ(Completions({"hashkv", "--rev=1", "--r"}), ":4 ");
  EXPECT_EQ(Completions({"-w", ""}), "fields json protobuf simple table :0 ");
  EXPECT_EQ(Completions({"-w=j"}), "fields json protobuf simple table :0 ");
  EXPECT_EQ(Completions({"--write-out=j"}), "fields json protobuf simple table :0 ");
  EXPECT_EQ(Completions({"completion", ""}), "bash zsh fish powershell :4 ");
  EXPECT_EQ(Completions({"help", "snapshot", "r"}), "restore :4 ");
}

TEST_F(CompleteTest, LeavesFilesAndDirectoriesToTheShell) {
  EXPECT_EQ(Completions({"snapshot", "status", ""}), ":0 ");
  EXPECT_EQ(Completions({"snapshot", "restore", "--data-dir", ""}), ":16 ");
  EXPECT_EQ(Completions({"snapshot", "restore", "--wal-dir=x"}), ":16 ");
}

TEST_F(CompleteTest, RequiredFlagsComeFirst) {
  EXPECT_EQ(Completions({"migrate", ""}), "--data-dir --target-version :0 ");
  EXPECT_EQ(Completions({"migrate", "--data-dir", "d", "-"}), "--target-version :4 ");
}

TEST_F(CompleteTest, NothingIsOfferedWhereNothingFits) {
  EXPECT_EQ(Completions({"nosuch", ""}), ":0 ");
  EXPECT_EQ(Completions({"--nosuch=x"}), ":0 ");
  EXPECT_EQ(Completions({"-=x"}), ":0 ");
  EXPECT_EQ(Completions({"hashkv", "--bad", ""}), ":0 ");
  EXPECT_EQ(Completions({"hashkv", "-h", ""}), ":4 ");
  EXPECT_EQ(RunWords({"etcdutl", "__complete"}), 1);
}

TEST_F(CompleteTest, DescriptionsFollowATab) {
  EXPECT_EQ(RunWords({"etcdutl", "__complete", "v"}), 0);
  EXPECT_EQ(out(), "version\tPrints the version of etcdutl\n:4\n");
  EXPECT_EQ(err(), "Completion ended with directive: ShellCompDirectiveNoFileComp\n");
}

TEST_F(CompleteTest, EachShellHasAScriptForThisProgram) {
  for (const char* shell : {"bash", "zsh", "fish", "powershell"}) {
    EXPECT_EQ(Run(std::string("completion ") + shell), 0);
    EXPECT_THAT(out(), ::testing::HasSubstr("etcdutl"));
    EXPECT_THAT(out(), ::testing::Not(::testing::HasSubstr("PROGRAM")));
    EXPECT_THAT(out(), ::testing::HasSubstr("__complete"));
    EXPECT_THAT(out(), ::testing::HasSubstr(std::string("etcdutl completion ") + shell))
        << "how to load it";
  }
}

}  // namespace
}  // namespace kvorum::utl
