// Long-running kvorumutl commands show their progress on a terminal, in one line that is erased at
// the end. They print no progress to a pipe. fast_clock.cc makes every command appear slow.

#include <filesystem>

#include "tests/e2e/runbooks/runbook.h"

namespace kvorum::e2e {
namespace {

using ::testing::ContainsRegex;
using ::testing::HasSubstr;
using ::testing::Not;

constexpr char kTakeAway[] = "\r\033[K";

class ProgressTest : public Runbook {
 protected:
  // Creates saved.db and `kvorum`, the data directory of the stopped member that it was saved from.
  ProgressTest() {
    Set("ETCDCTL_ENDPOINTS", "");
    Member member({.data_dir = dir() + "/kvorum", .extra_args = {}});
    Set("ETCDCTL_ENDPOINTS", member.endpoint());
    Ok("for n in {1..20}; do head -c 200000 /dev/zero | tr '\\0' b | etcdctl put key; done");
    Ok("etcdctl snapshot save saved.db");
    member.process().Signal(SIGTERM);
    member.process().Wait();
  }
  // These return a command's standard error, on a terminal or a pipe. Standard output is
  // redirected.
  std::string OnTerminal(const std::string& command) const {
    return Ok("script -qec 'LD_PRELOAD=" FAST_CLOCK_LIBRARY " " + command + " > out' /dev/null");
  }
  std::string InPipe(const std::string& command) const {
    return Ok("LD_PRELOAD=" FAST_CLOCK_LIBRARY " " + command + " 2>&1 > out | cat");
  }
  void ExpectProgress(const std::string& command, const std::string& regex) const {
    const std::string shown = OnTerminal(command);
    EXPECT_THAT(shown, ContainsRegex("\r\033[[]K" + regex)) << command;
    const size_t last = shown.rfind(kTakeAway);
    ASSERT_NE(last, std::string::npos);
    EXPECT_THAT(shown.substr(last), Not(ContainsRegex(regex))) << command << ": it stays";
    EXPECT_THAT(Ok("cat out"), Not(HasSubstr("\033")));
  }
};

TEST_F(ProgressTest, IsShownForSnapshotStatusAndHash) {
  ExpectProgress("kvorumutl snapshot status saved.db", "reading saved.db: [0-9]+ %");
  EXPECT_EQ(InPipe("kvorumutl snapshot status saved.db"), "");
  ExpectProgress("kvorumutl hashkv saved.db", "hashing saved.db: [0-9]+ %");
  EXPECT_EQ(InPipe("kvorumutl hashkv saved.db"), "");
}

TEST_F(ProgressTest, IsShownForARestoreAndLaterSteps) {
  ExpectProgress("kvorumutl snapshot restore saved.db --data-dir one",
                 "restoring saved.db: [0-9]+ %");
  EXPECT_THAT(InPipe("kvorumutl snapshot restore saved.db --data-dir two"),
              Not(ContainsRegex("[\r\033]")));
  ExpectProgress("kvorumutl defrag --data-dir one", "defragmenting one/.*: [0-9]+ %");
  EXPECT_THAT(InPipe("kvorumutl defrag --data-dir two"), Not(ContainsRegex("[\r\033]")));
  ExpectProgress("kvorumutl migrate --data-dir one --target-version 3.6",
                 "migrating one/.*: [0-9]+ %");
  EXPECT_THAT(InPipe("kvorumutl migrate --data-dir two --target-version 3.6"),
              Not(ContainsRegex("[\r\033]")));
}

TEST_F(ProgressTest, IsShownForABackendDefragmentation) {
  ExpectProgress("kvorumutl defrag --data-dir kvorum", "defragmenting: [0-9]+ s");
  EXPECT_THAT(InPipe("kvorumutl defrag --data-dir kvorum"), Not(ContainsRegex("[\r\033]")));
}

}  // namespace
}  // namespace kvorum::e2e
