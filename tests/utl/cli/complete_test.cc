#include "utl/cli/complete.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/utl/tool_fixture.h"

namespace kvorum::utl {
namespace {

class CompleteTest : public ToolTest {
 protected:
  // Returns the completions that a shell receives, without descriptions.
  std::string Answer(std::vector<std::string> words) {
    words.insert(words.begin(), {"etcdutl", "__completeNoDesc"});
    EXPECT_EQ(RunWords(words), 0);
    std::string answer = out();
    std::replace(answer.begin(), answer.end(), '\n', ' ');
    return answer;
  }
};

TEST_F(CompleteTest, CommandsFlagsAndValuesAreKnown) {
  EXPECT_EQ(Answer({""}), "completion defrag hashkv help migrate snapshot version :4 ");
  EXPECT_EQ(Answer({"snapshot", ""}), "restore status :4 ");
  EXPECT_EQ(Answer({"snapshot", "re"}), "restore :4 ");
  EXPECT_EQ(Answer({"hashkv", "-"}), "--timeout --write-out -w --help -h --rev :4 ");
  EXPECT_EQ(Answer({"hashkv", "--rev=1", "--r"}), ":4 ");
  EXPECT_EQ(Answer({"-w", ""}), "fields json protobuf simple table :0 ");
  EXPECT_EQ(Answer({"-w=j"}), "fields json protobuf simple table :0 ");
  EXPECT_EQ(Answer({"--write-out=j"}), "fields json protobuf simple table :0 ");
  EXPECT_EQ(Answer({"completion", ""}), "bash zsh fish powershell :4 ");
  EXPECT_EQ(Answer({"help", "snapshot", "r"}), "restore :4 ");
}

TEST_F(CompleteTest, FilesAndDirectoriesAreTheShells) {
  EXPECT_EQ(Answer({"snapshot", "status", ""}), ":0 ");
  EXPECT_EQ(Answer({"snapshot", "restore", "--data-dir", ""}), ":16 ");
  EXPECT_EQ(Answer({"snapshot", "restore", "--wal-dir=x"}), ":16 ");
}

TEST_F(CompleteTest, RequiredFlagsComeFirst) {
  EXPECT_EQ(Answer({"migrate", ""}), "--data-dir --target-version :0 ");
  EXPECT_EQ(Answer({"migrate", "--data-dir", "d", "-"}), "--target-version :4 ");
}

TEST_F(CompleteTest, NothingIsOfferedWhereNothingFits) {
  EXPECT_EQ(Answer({"nosuch", ""}), ":0 ");
  EXPECT_EQ(Answer({"--nosuch=x"}), ":0 ");
  EXPECT_EQ(Answer({"-=x"}), ":0 ");
  EXPECT_EQ(Answer({"hashkv", "--bad", ""}), ":0 ");
  EXPECT_EQ(Answer({"hashkv", "-h", ""}), ":4 ");
  EXPECT_EQ(RunWords({"etcdutl", "__complete"}), 1);
}

TEST_F(CompleteTest, TextsFollowATab) {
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
