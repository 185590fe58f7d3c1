// Tests cmake/build_info.cmake in a small repository, and the places where a member shows its
// result.

#include "base/build_info.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <string>

#include "base/strings.h"
#include "tests/e2e/process.h"

namespace kvorum::e2e {
namespace {

using ::testing::HasSubstr;

class BuildInfoTest : public ::testing::Test {
 protected:
  void SetUp() override {
    // The sed command restores the placeholder if this source tree is itself an archive.
    Shell(R"(mkdir -p repo/cmake && cd repo && cp "$SOURCE/.gitattributes" . && echo 1 >file &&
        sed -E 's/"[0-9a-f]{40}"/"$Format:%H$"/' "$SOURCE/cmake/build_info.cmake" \
          >cmake/build_info.cmake &&
        git init -q && git add . &&
        git -c user.name=test -c user.email=test@example.com commit -qm first)");
    commit_ = Shell("git -C repo rev-parse HEAD").substr(0, 12);
  }
  std::string Shell(const std::string& script) const {
    const CommandResult result = RunCommand(
        {"sh", "-c", "cd \"$DIR\" && " + script},
        {"DIR=" + dir_.path(), "SOURCE=" KVORUM_SOURCE_DIR, "GIT_CONFIG_GLOBAL=/dev/null"});
    EXPECT_EQ(result.exit_code, 0) << script << "\n" << result.err;
    return result.out;
  }
  // Runs the script of the source tree `tree`, and returns the generated file.
  std::string Generate(const std::string& tree) const {
    return Shell(StrCat("cmake -DSOURCE_DIR=\"$DIR/", tree,
                        "\" -DVERSION=1.2.3 -DOUTPUT=out.cc -P ", tree,
                        "/cmake/build_info.cmake && cat out.cc"));
  }

  const ScratchDir dir_;
  std::string commit_;
};

TEST_F(BuildInfoTest, NamesTheCommitAndMarksAModifiedTree) {
  Shell("touch repo/untracked");
  EXPECT_THAT(Generate("repo"), HasSubstr("kKvorumVersion[] = \"1.2.3\""));
  EXPECT_THAT(Generate("repo"), HasSubstr('"' + commit_ + '"'));
  Shell("echo 22 >repo/file");
  EXPECT_THAT(Generate("repo"), HasSubstr('"' + commit_ + "-dirty\""));
}

TEST_F(BuildInfoTest, LeavesAnUnchangedFileUntouched) {
  Generate("repo");
  Shell("touch -d 2001-01-01 out.cc");
  const auto before = std::filesystem::last_write_time(dir_.path() + "/out.cc");
  Generate("repo");
  EXPECT_TRUE(std::filesystem::last_write_time(dir_.path() + "/out.cc") == before);
}

TEST_F(BuildInfoTest, AnArchiveKeepsItsCommit) {
  Shell("git -C repo archive --prefix=archive/ HEAD | tar -x");
  EXPECT_THAT(Generate("archive"), HasSubstr('"' + commit_ + '"'));
}

TEST_F(BuildInfoTest, ACopyInsideAnotherRepositoryHasNoCommit) {
  Shell("mkdir repo/copy && cp -r repo/cmake repo/copy");
  EXPECT_THAT(Generate("repo/copy"), HasSubstr("\"unknown\""));
}

TEST(BuildInfoOutputTest, VersionShowsTheCommit) {
  EXPECT_THAT(RunCommand({ServerBinary(), "--version"}).out,
              HasSubstr(StrCat("\nGit SHA: ", kKvorumCommit, " ")));
}

TEST(BuildInfoOutputTest, ClientAndMetricsPortsIdentifyTheBuild) {
  const ScratchDir dir;
  const std::string metrics = "http://127.0.0.1:" + std::to_string(FreePort());
  const Member member({.data_dir = dir.path(), .extra_args = {"--listen-metrics-urls=" + metrics}});
  const std::string client = "http://" + member.endpoint();
  for (const std::string& url : {client + "/version", client + "/health", metrics + "/livez"}) {
    EXPECT_THAT(RunCommand({"curl", "-si", url}).out,
                HasSubstr(StrCat("\r\nX-Kvorum-Version: ", kKvorumVersion,
                                 "\r\nX-Kvorum-Commit: ", kKvorumCommit, "\r\n")));
  }
}

}  // namespace
}  // namespace kvorum::e2e
