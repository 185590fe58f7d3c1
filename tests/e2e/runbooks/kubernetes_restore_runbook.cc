// Tests the restore procedure for Kubernetes: stop the API server, stop etcd, restore, start etcd,
// start the API server. A fake API server lists and then watches, and lists again whenever its
// watch closes.

#include <signal.h>

#include <filesystem>
#include <fstream>

#include "tests/e2e/runbooks/runbook.h"

namespace kvorum::e2e {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

constexpr char kApiServer[] = R"bash(
trap 'kill $watch 2> /dev/null; exit 0' TERM
while true; do
  keys=$(etcdctl get /registry/ --prefix --keys-only --write-out=fields) || continue
  revision=$(sed -n 's/^"Revision" : //p' <<< "$keys")
  sed -n 's/^"Key" : "\(.*\)"$/\1/p' <<< "$keys"
  echo "api: $(grep -c '^"Key"' <<< "$keys") objects at revision $revision"
  etcdctl watch --prefix /registry/ --rev=$((revision + 1)) &
  watch=$!
  wait $watch
done
)bash";

class ApiServer {
 public:
  explicit ApiServer(const std::vector<std::string>& env)
      : process_({"bash", "-c", kApiServer}, env) {}
  ~ApiServer() { Stop(); }
  void Stop() {
    process_.Signal(SIGTERM);
    EXPECT_EQ(process_.Wait(), 0);
  }
  // The fake prints the listed objects, "api: N objects at revision R", and events in etcdctl's
  // format.
  bool Saw(const std::string& text) { return process_.WaitForOutput(text, kWaitTimeout); }
  std::string output() { return process_.output(); }

 private:
  Process process_;
};

class KubernetesRestoreRunbook : public Runbook {
 protected:
  KubernetesRestoreRunbook() {
    cluster_.Start();
    Set("ETCDCTL_ENDPOINTS", cluster_.endpoints());
    Ok("for n in 1 2 3; do etcdctl put /registry/pods/$n running; done");  // revisions 2 to 4
  }

  // Restores every member from the same snapshot, and keeps the old directories under other names.
  void RestoreAll(const std::string& restore) {
    for (size_t i = 0; i < cluster_.size(); ++i) {
      Ok("mv " + cluster_.data_dir(i) + " before-" + Cluster::name(i));
      Ok(restore + " --name " + Cluster::name(i) + " --initial-cluster " +
         cluster_.initial_cluster() + " --initial-advertise-peer-urls " + cluster_.peer_url(i) +
         " --data-dir " + cluster_.data_dir(i));
    }
  }
  void SaveSnapshot() { Ok(EtcdctlAt(cluster_.endpoint(0)) + " snapshot save snapshot.db"); }

  Cluster cluster_{{.dir = dir()}};
};

TEST_F(KubernetesRestoreRunbook, RestoresWithTheApiServerStopped) {
  {
    ApiServer api(environment());
    ASSERT_TRUE(api.Saw("api: 3 objects at revision 4\n")) << api.output();
    Ok("etcdctl put /registry/pods/4 running");
    ASSERT_TRUE(api.Saw("PUT\n/registry/pods/4\nrunning\n")) << api.output();
    SaveSnapshot();
    Ok("etcdctl del /registry/pods/1; etcdctl put /registry/pods/5 lost");
    ASSERT_TRUE(api.Saw("PUT\n/registry/pods/5\nlost\n")) << api.output();
    api.Stop();
  }
  cluster_.Stop();
  RestoreAll((Restores("etcdctl") ? "etcdctl" : "etcdutl") +
             std::string(" snapshot restore snapshot.db"));
  cluster_.Start();

  ApiServer api(environment());
  ASSERT_TRUE(api.Saw("api: 4 objects at revision 5\n")) << api.output();
  // This put reuses the revision of a lost object. The new watch must report the new object.
  Ok("etcdctl put /registry/pods/6 pending");
  EXPECT_TRUE(api.Saw("PUT\n/registry/pods/6\npending\n")) << api.output();
  EXPECT_THAT(api.output(), Not(HasSubstr("lost")));
  EXPECT_EQ(Ok("etcdctl get /registry/pods/ --prefix --keys-only | grep ."),
            "/registry/pods/1\n/registry/pods/2\n/registry/pods/3\n/registry/pods/4\n"
            "/registry/pods/6\n");
}

// When only etcd restarts, without a restore, the existing watch either resumes or is cancelled
// because the cluster had no leader for a while.
TEST_F(KubernetesRestoreRunbook, ARestartOfEtcdAloneLosesNothing) {
  ApiServer api(environment());
  ASSERT_TRUE(api.Saw("api: 3 objects at revision 4\n")) << api.output();
  cluster_.Stop();
  cluster_.Start();
  Ok("etcdctl put /registry/pods/4 running");
  EXPECT_TRUE(api.Saw("/registry/pods/4\n")) << api.output();
}

// Deviates from the procedure. Bumping the revision cancels an existing watch, which would
// otherwise wait for revisions that it believes it has already seen.
TEST_F(KubernetesRestoreRunbook, WithTheApiServerLeftRunningRevisionsAreBumped) {
  ApiServer api(environment());
  ASSERT_TRUE(api.Saw("api: 3 objects at revision 4\n")) << api.output();
  SaveSnapshot();
  Ok("etcdctl put /registry/pods/4 lost");
  ASSERT_TRUE(api.Saw("PUT\n/registry/pods/4\nlost\n")) << api.output();
  cluster_.Stop();
  RestoreAll("kvorumutl snapshot restore snapshot.db --bump-revision 1000000 --mark-compacted");
  cluster_.Start();
  ASSERT_TRUE(api.Saw("api: 3 objects at revision 1000004\n")) << api.output();
  Ok("etcdctl put /registry/pods/5 pending");
  EXPECT_TRUE(api.Saw("PUT\n/registry/pods/5\npending\n")) << api.output();
}

}  // namespace
}  // namespace kvorum::e2e
