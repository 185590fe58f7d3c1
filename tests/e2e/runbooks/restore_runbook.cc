// Restores a snapshot of Kubernetes-like data to one or three new members, and moves the
// directories before kvorum starts on them. Runs with each installed tool that can restore:
// Debian's etcdctl can, whereas 3.7 leaves restoring to etcdutl.

#include <algorithm>
#include <filesystem>
#include <fstream>

#include "tests/e2e/runbooks/runbook.h"

namespace kvorum::e2e {
namespace {

namespace fs = std::filesystem;
using ::testing::AllOf;
using ::testing::ContainsRegex;
using ::testing::HasSubstr;

constexpr int kKeys = 24'172;

class RestoreRunbook : public Runbook, public ::testing::WithParamInterface<std::string> {
 protected:
  static void SetUpTestSuite() { saved_ = std::make_unique<ScratchDir>(); }
  static void TearDownTestSuite() { saved_.reset(); }
  // All tests share snapshot.db, which the first test saves.
  void SetUp() override {
    if (!Restores(GetParam())) GTEST_SKIP() << "no " << GetParam() << " that restores";
    if (fs::is_empty(saved_->path())) SaveSnapshot();
    fs::copy(saved_->path(), dir());
  }

  void SaveSnapshot() {
    Cluster source({.members = 1, .dir = dir(), .extra_args = {"--max-txn-ops=10000"}});
    source.Start();
    Set("ETCDCTL_ENDPOINTS", source.endpoint(0));
    Set("SAVED", saved_->path());
    Load();
    hash_ = HashKv();
    const std::string told = Ok("etcdctl snapshot save $SAVED/snapshot.db 2>&1; cp secret $SAVED");
    EXPECT_THAT(told, HasSubstr("Snapshot saved at " + saved_->path() + "/snapshot.db\n"));
    Ok("etcdctl put /registry/late 1; rm secret");  // not in the snapshot
    source.Stop();
  }
  // The values are binary and have Kubernetes' prefix. One is large and random.
  void Load() {
    for (int begin = 1; begin < kKeys; begin += 8'000) {
      std::ofstream txn(dir() + "/txn");
      txn << "\n";
      for (int i = begin; i < std::min(kKeys, begin + 8'000); ++i) {
        txn << "put /registry/pods/ns/" << i << R"( "k8s\x00\n\xff\x10)" << i << "\\x00\"\n";
      }
      txn << "\n\n";
      txn.close();
      Ok("etcdctl txn --command-timeout=60s < txn");
    }
    Ok("head -c 1000000 /dev/urandom > secret; etcdctl put /registry/secret < secret");
  }
  // Returns the hash of all revisions, keys and values.
  std::string HashKv() const {
    const std::string line = Ok("etcdctl endpoint hashkv");
    return line.substr(line.find(", "));
  }
  void ExpectRestored(Cluster& cluster) {
    for (size_t i = 0; i < cluster.size(); ++i) {
      Set("ETCDCTL_ENDPOINTS", cluster.endpoint(i));
      EXPECT_EQ(Ok("etcdctl get / --prefix --keys-only | grep -c ^/registry"),
                std::to_string(kKeys) + "\n");
      EXPECT_EQ(Ok("etcdctl get /registry/late"), "");
      EXPECT_EQ(Ok("etcdctl get /registry/pods/ns/17 --print-value-only | od -An -c | tr -d ' '"),
                "k8s\\0\\n377020"
                "17\\0\\n\n");
      Ok("etcdctl get /registry/secret --print-value-only | head -c 1000000 | cmp - secret");
      EXPECT_EQ(HashKv(), hash_);
    }
    EXPECT_EQ(Ok("etcdctl put /registry/new 1"), "OK\n");
  }

  static inline std::unique_ptr<ScratchDir> saved_;
  static inline std::string hash_;
};

TEST_P(RestoreRunbook, StatusAsATable) {
  EXPECT_THAT(
      Ok(GetParam() + " --write-out=table snapshot status snapshot.db"),
      AllOf(ContainsRegex("HASH +.+ +REVISION +.+ +TOTAL KEYS +.+ +TOTAL SIZE"),
            ContainsRegex(" [0-9a-f]{6,8} +[^ ]+ +6 +[^ ]+ +24[0-9]{3} +[^ ]+ +[0-9.]+ MB ")));
}

TEST_P(RestoreRunbook, OneMember) {
  Cluster cluster({.members = 1, .dir = dir() + "/elsewhere"});
  Ok(GetParam() + " snapshot restore snapshot.db --name m0 --initial-cluster " +
     cluster.initial_cluster() + " --initial-advertise-peer-urls " + cluster.peer_url(0) +
     " --data-dir restored.etcd");
  Ok("mkdir elsewhere && mv restored.etcd " + cluster.data_dir(0));
  cluster.Start();
  ExpectRestored(cluster);
  cluster.Stop();
}

// Places the WAL apart from the data, with --wal-dir for both the restore tool and the server.
TEST_P(RestoreRunbook, SeparateWalDirectory) {
  const std::string wal_dir = dir() + "/elsewhere/log";
  Cluster cluster(
      {.members = 1, .dir = dir() + "/elsewhere", .extra_args = {"--wal-dir=" + wal_dir}});
  Ok(GetParam() + " snapshot restore snapshot.db --name m0 --initial-cluster " +
     cluster.initial_cluster() + " --initial-advertise-peer-urls " + cluster.peer_url(0) +
     " --data-dir restored.etcd --wal-dir restored.log");
  Ok("mkdir elsewhere && mv restored.etcd " + cluster.data_dir(0) + " && mv restored.log " +
     wal_dir);
  cluster.Start();
  ExpectRestored(cluster);
  cluster.Stop();
  cluster.Start();
  EXPECT_EQ(Ok("etcdctl get /registry/new"), "/registry/new\n1\n");
  EXPECT_FALSE(fs::exists(cluster.data_dir(0) + "/member/wal"));
  // A segment that etcd's tools created has no key for sync marks, so the member starts another.
  EXPECT_EQ(Ok("ls " + wal_dir + " | grep -c '[.]wal$'"),
            GetParam() == "kvorumutl" ? "1\n" : "2\n");
}

TEST_P(RestoreRunbook, ThreeMembers) {
  Cluster cluster({.dir = dir() + "/elsewhere", .token = "restored-1"});
  fs::create_directory(dir() + "/elsewhere");
  for (size_t i = 0; i < cluster.size(); ++i) {
    Ok(GetParam() + " snapshot restore snapshot.db --name " + Cluster::name(i) +
       " --initial-cluster " + cluster.initial_cluster() +
       " --initial-cluster-token restored-1 --initial-advertise-peer-urls " + cluster.peer_url(i) +
       " --data-dir restored" + std::to_string(i));
    Ok("cp -r restored" + std::to_string(i) + " " + cluster.data_dir(i));
  }
  cluster.Start();
  ExpectRestored(cluster);
  const std::string list = Ok("etcdctl member list");
  for (size_t i = 0; i < cluster.size(); ++i) {
    EXPECT_THAT(list, HasSubstr(", started, " + Cluster::name(i) + ", " + cluster.peer_url(i)));
  }
  cluster.Stop();
  cluster.Start();
  EXPECT_EQ(Ok("etcdctl get /registry/new"), "/registry/new\n1\n");
}

TEST_P(RestoreRunbook, DoesNotOverwriteAndVerifiesTheChecksum) {
  const std::string restore = GetParam() + " snapshot restore ";
  Ok(restore + "snapshot.db --data-dir once");
  const CommandResult again = Run(restore + "snapshot.db --data-dir once");
  EXPECT_EQ(again.exit_code, 1);
  EXPECT_THAT(again.err, HasSubstr("Error: data-dir \"once\""));
  Ok("cp snapshot.db bad.db; printf x | dd of=bad.db bs=1 seek=100000 conv=notrunc status=none");
  const CommandResult bad = Run(restore + "bad.db --data-dir bad");
  EXPECT_EQ(bad.exit_code, 1);
  EXPECT_THAT(bad.err, HasSubstr("Error: expected sha256 ["));
}

INSTANTIATE_TEST_SUITE_P(With, RestoreRunbook, ::testing::Values("etcdctl", "etcdutl", "kvorumutl"),
                         [](const auto& info) { return info.param; });

}  // namespace
}  // namespace kvorum::e2e
