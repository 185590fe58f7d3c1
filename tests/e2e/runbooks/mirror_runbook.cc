// Tests migration from etcd 3.4 or 3.5 without downtime: `make-mirror` copies a single node of
// Debian's etcd-server to a three-member kvorum cluster and keeps replicating.

#include <cstdlib>
#include <filesystem>
#include <fstream>

#include "tests/e2e/runbooks/runbook.h"
#include "tests/testing/missing_tool.h"

namespace kvorum::e2e {
namespace {

// Returns the etcd binary that ./dev unpacks from Debian's package, or $ETCD_3_4 if set.
std::string OldEtcd() {
  const char* other = std::getenv("ETCD_3_4");
  if (other != nullptr) return other;
  std::string of_debian_13 = KVORUM_SOURCE_DIR "/build/etcd-3.5/usr/bin/etcd";
  if (std::filesystem::exists(of_debian_13)) return of_debian_13;
  return KVORUM_SOURCE_DIR "/build/etcd-3.4/usr/bin/etcd";
}

class MirrorRunbook : public Runbook {
 protected:
  void SetUp() override {
    if (!std::filesystem::exists(OldEtcd())) {
      KVORUM_MISSING_TOOL(OldEtcd() + ", which ./dev test --all unpacks");
    }
    source_at_ = "127.0.0.1:" + std::to_string(FreePort());
    const std::string peer = "http://127.0.0.1:" + std::to_string(FreePort());
    source_ = std::make_unique<Process>(
        std::vector<std::string>{
            OldEtcd(), "--data-dir=" + dir() + "/old", "--listen-client-urls=http://" + source_at_,
            "--advertise-client-urls=http://" + source_at_, "--listen-peer-urls=" + peer,
            "--initial-advertise-peer-urls=" + peer, "--initial-cluster=default=" + peer,
            "--max-txn-ops=10000"},
        std::vector<std::string>{});
    ASSERT_TRUE(source_->WaitForOutput("ready to serve client requests", kWaitTimeout))
        << source_->output();
    Set("ETCDCTL_ENDPOINTS", source_at_);
    ASSERT_THAT(Ok("etcdctl endpoint status | cut -d , -f 3"),
                ::testing::ContainsRegex(R"(^ 3\.[45]\.)"));
    target_.Start();
  }

  // Puts the keys in one transaction.
  void PutMany(const std::string& prefix, int keys) {
    std::ofstream txn(dir() + "/txn");
    txn << "\n";
    for (int i = 0; i < keys; ++i) {
      txn << "put " << prefix << 100'000 + i << R"( "\x00\xff value of )" << i << "\"\n";
    }
    txn << "\n\n";
    txn.close();
    Ok("etcdctl txn < txn");
  }
  // Watches all keys of the target cluster from the first revision.
  std::unique_ptr<Process> WatchTarget() {
    return std::make_unique<Process>(
        std::vector<std::string>{"etcdctl", "watch", "--prefix", "", "--rev=1"}, At(2));
  }
  // Returns the environment for a command against member i of the target cluster.
  std::vector<std::string> At(size_t i) {
    Set("ETCDCTL_ENDPOINTS", target_.endpoint(i));
    std::vector<std::string> at = environment();
    Set("ETCDCTL_ENDPOINTS", source_at_);
    return at;
  }
  std::string TargetKeys(size_t i) {
    return Ok(EtcdctlAt(target_.endpoint(i)) + " get '' --prefix");
  }

  std::string source_at_;
  std::unique_ptr<Process> source_;
  Cluster target_{{.dir = dir()}};
};

TEST_F(MirrorRunbook, CopiesAndFollows) {
  PutMany("base/", 3'000);
  const std::unique_ptr<Process> watch = WatchTarget();
  Process mirror({"etcdctl", "make-mirror", target_.endpoint(0)}, environment());
  ASSERT_TRUE(watch->WaitForOutput("base/100000\n", kWaitTimeout)) << mirror.output();
  // During the copy, adds keys, and updates and deletes both copied and not yet copied keys.
  PutMany("during/", 100);  // make-mirror replays the transaction, and the limit is 128 operations.
  Ok("etcdctl put base/100000 changed; etcdctl put base/102999 changed;"
     "etcdctl del base/100001; etcdctl del base/102998; etcdctl put last 1");
  ASSERT_TRUE(watch->WaitForOutput("PUT\nlast\n1\n", kWaitTimeout)) << mirror.output();

  const std::string source = Ok("etcdctl get '' --prefix");
  EXPECT_EQ(Ok("etcdctl get '' --prefix --keys-only | grep -c ."), "3099\n");
  for (size_t i = 0; i < target_.size(); ++i) EXPECT_EQ(TargetKeys(i), source) << "member " << i;

  // The mirror keeps replicating for as long as it runs.
  Ok("etcdctl put last 2");
  EXPECT_TRUE(watch->WaitForOutput("PUT\nlast\n2\n", kWaitTimeout));
  mirror.Signal(SIGTERM);
  mirror.Wait();
}

TEST_F(MirrorRunbook, MapsOnePrefixToAnother) {
  PutMany("old/", 100);
  Ok("etcdctl put other 1");
  const std::unique_ptr<Process> watch = WatchTarget();
  Process mirror(
      {"etcdctl", "make-mirror", "--prefix=old/", "--dest-prefix=new/", target_.endpoint(1)},
      environment());
  ASSERT_TRUE(watch->WaitForOutput("new/100099\n", kWaitTimeout)) << mirror.output();
  Ok("etcdctl put other 2; etcdctl put old/last 1");
  ASSERT_TRUE(watch->WaitForOutput("PUT\nnew/last\n1\n", kWaitTimeout)) << mirror.output();
  EXPECT_EQ(Ok("etcdctl get '' --prefix | sed -e '/^other$/,$d' -e s:^old/:new/:"), TargetKeys(0));
}

}  // namespace
}  // namespace kvorum::e2e
