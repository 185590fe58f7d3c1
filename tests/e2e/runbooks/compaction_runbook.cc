// Tests the results of `compact` (success, already compacted, future revision) and which revisions
// remain readable.

#include "tests/e2e/runbooks/runbook.h"

namespace kvorum::e2e {
namespace {

using ::testing::HasSubstr;

constexpr char kCompacted[] = "etcdserver: mvcc: required revision has been compacted";
constexpr char kFuture[] = "etcdserver: mvcc: required revision is a future revision";

class CompactionRunbook : public Runbook {
 protected:
  CompactionRunbook() {
    cluster_.Start();
    Set("ETCDCTL_ENDPOINTS", cluster_.endpoints());
    Ok("for n in 1 2 3 4 5 6; do etcdctl put foo bar$n; done");  // revisions 2 to 7
  }

  Cluster cluster_{{.dir = dir()}};
};

TEST_F(CompactionRunbook, ReportsSuccessAndErrors) {
  EXPECT_EQ(Ok("etcdctl compact 5"), "compacted revision 5\n");
  Refused("etcdctl compact 5", kCompacted);
  Refused("etcdctl compact 4", kCompacted);
  Refused("etcdctl compact 8", kFuture);
  Refused("etcdctl get --rev=4 foo", kCompacted);
  EXPECT_EQ(Ok("etcdctl get --rev=5 foo"), "foo\nbar4\n");
  Refused("etcdctl get --rev=8 foo", kFuture);
  EXPECT_EQ(Ok("etcdctl get foo"), "foo\nbar6\n");
  EXPECT_EQ(Ok("etcdctl compact --physical 7"), "compacted revision 7\n");
}

// Each member must reflect the compaction as soon as one member has acknowledged it.
TEST_F(CompactionRunbook, AppliesToEveryMember) {
  Ok("etcdctl compact 6");
  for (size_t i = 0; i < cluster_.size(); ++i) {
    const std::string etcdctl = EtcdctlAt(cluster_.endpoint(i));
    Refused(etcdctl + " compact 6", kCompacted);
    Refused(etcdctl + " get --rev=5 foo", kCompacted);
    EXPECT_EQ(Ok(etcdctl + " get --rev=6 foo"), "foo\nbar5\n");
  }
}

TEST_F(CompactionRunbook, CancelsAWatchFromACompactedRevision) {
  Ok("etcdctl compact 6");
  const CommandResult watch = Run("timeout 60 etcdctl watch --rev=2 foo");
  EXPECT_NE(watch.exit_code, 0);
  EXPECT_THAT(watch.err, HasSubstr("watch was canceled (etcdserver: mvcc: required revision has "
                                   "been compacted)\n"));
}

}  // namespace
}  // namespace kvorum::e2e
