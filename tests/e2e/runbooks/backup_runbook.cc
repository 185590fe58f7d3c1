// Tests a nightly job for a three-member cluster. It reads its settings from a file, saves a
// snapshot in a tar file, deletes old backups, compacts all but the last 100 revisions, and
// defragments the followers before the leader.

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <fstream>

#include "tests/e2e/runbooks/runbook.h"

namespace kvorum::e2e {
namespace {

namespace fs = std::filesystem;
using ::testing::ContainsRegex;
using ::testing::HasSubstr;

class BackupRunbook : public Runbook {
 protected:
  BackupRunbook() {
    cluster_.Start();
    // Operators keep the settings in a file like this. etcdctl 3.4 gets the API version explicitly.
    std::ofstream(dir() + "/etcdctl.env")
        << "export ETCDCTL_API=3\n"
        << "export ETCDCTL_DIAL_TIMEOUT=3s\n"
        << "export ETCDCTL_ENDPOINTS=" << cluster_.endpoints() << "\n";
  }
  // Writes `versions` values of 135,136 bytes each, over five keys.
  void Load(int versions) {
    Ok(". ./etcdctl.env; for n in {1.." + std::to_string(versions) +
       "}; do "
       "head -c 101350 /dev/urandom | base64 -w 0 | etcdctl put key$((n % 5)); done");
  }
  // Creates a backup file that is `days` days old.
  void OldCopy(const std::string& name, int days) {
    fs::create_directories(dir() + "/backup");
    std::ofstream(dir() + "/backup/" + name) << "old";
    fs::last_write_time(dir() + "/backup/" + name,
                        fs::file_time_type::clock::now() - std::chrono::hours(24 * days));
  }

  Cluster cluster_{{.dir = dir()}};
};

TEST_F(BackupRunbook, SnapshotInATarFile) {
  Load(10);
  OldCopy("etcd-20200101.tar.gz", 30);
  OldCopy("etcd-20200120.tar.gz", 2);
  // A snapshot is taken from a single member.
  const std::string out = Ok(R"(
    . ./etcdctl.env
    export ETCDCTL_ENDPOINTS=${ETCDCTL_ENDPOINTS%%,*}
    etcdctl snapshot save backup/snapshot.db 2>&1
    tar -C backup -czf backup/etcd-today.tar.gz snapshot.db
    rm backup/snapshot.db
    find backup -name 'etcd-*.tar.gz' -mtime +7 -print -delete
    ls backup)");
  EXPECT_THAT(out, HasSubstr("Snapshot saved at backup/snapshot.db\n"));
  EXPECT_THAT(out, HasSubstr("\nbackup/etcd-20200101.tar.gz\n"
                             "etcd-20200120.tar.gz\netcd-today.tar.gz\n"));
  const std::string intact =
      Ok("tar -xzf backup/etcd-today.tar.gz && kvorumutl snapshot status snapshot.db -w json");
  EXPECT_THAT(intact, HasSubstr("\"revision\":11,\"totalKey\":5,"));
}

TEST_F(BackupRunbook, MemberList) {
  const std::string list = Ok(". ./etcdctl.env; etcdctl member list");
  for (size_t i = 0; i < cluster_.size(); ++i) {
    EXPECT_THAT(list, ContainsRegex("[0-9a-f]+, started, " + Cluster::name(i) + ", " +
                                    cluster_.peer_url(i) + ", http://" + cluster_.endpoint(i) +
                                    ", false\n"));
  }
  EXPECT_EQ(std::count(list.begin(), list.end(), '\n'), 3);
}

// The steps run without pauses, so each must see the result of the previous step.
TEST_F(BackupRunbook, CompactThenDefragmentFollowersThenLeader) {
  Load(160);
  std::vector<int64_t> before;
  for (size_t i = 0; i < cluster_.size(); ++i) {
    before.push_back(Status(cluster_.endpoint(i), "dbSize"));
    EXPECT_GT(before[i], 20'000'000);
  }
  const std::string out = Ok(R"(
    . ./etcdctl.env
    rev=$(ETCDCTL_ENDPOINTS=${ETCDCTL_ENDPOINTS%%,*} etcdctl endpoint status --write-out=json |
          egrep -o '"revision":[0-9]*' | egrep -o '[0-9].*')
    etcdctl --command-timeout=300s compact $((rev - 100))
    status=$(etcdctl endpoint status)
    for endpoint in $(grep -v ', true,' <<<"$status" | cut -d , -f 1) \
                    $(egrep 'B, true,' <<<"$status" | cut -d , -f 1); do
      ETCDCTL_ENDPOINTS=$endpoint etcdctl --command-timeout=300s defrag
    done)");
  EXPECT_THAT(out, HasSubstr("compacted revision 61\n"));
  const size_t leader = cluster_.WaitForLeader();
  for (size_t i = 0; i < cluster_.size(); ++i) {
    const std::string done = "Finished defragmenting etcd member[" + cluster_.endpoint(i) + "]";
    EXPECT_THAT(out, HasSubstr(done));
    EXPECT_EQ(out.find(done) == out.rfind("Finished"), i == leader) << out;
    const int64_t after = Status(cluster_.endpoint(i), "dbSize");
    EXPECT_LT(after, before[i] * 3 / 4) << "of member " << i;
    EXPECT_GT(after, 100 * 135'136) << "the last hundred revisions are kept";
  }
  EXPECT_THAT(Ok(". ./etcdctl.env; etcdctl endpoint status --write-out=table"),
              HasSubstr(" DB SIZE "));
}

}  // namespace
}  // namespace kvorum::e2e
