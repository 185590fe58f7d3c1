package helm

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"kvorum/tests/compat/peers"
)

// runBlock runs a shell block of the docs, in which kubectl lists three pods and runs commands in them.
func (r *localRelease) runBlock(block string) (string, error) {
	const kubectl = `kubectl() {
  if [ "$1" = get ]; then printf 'pod/kvorum-%s\n' 0 1 2; return; fi
  ETCD_DATA_DIR=$VOLUMES/${2##*-}/data "${@:4}"
}
`
	cmd := exec.Command("bash", "-c", kubectl+block)
	cmd.Env = append(r.command(r.member(), 0).Env, "VOLUMES="+r.dir)
	return output(cmd)
}

func TestQuorumLossRecoveryKeepsEveryCopy(t *testing.T) {
	t.Parallel()
	r := installLocally(t, 3)
	peers.Must(t, os.Symlink(peers.Kvorumutl(t), filepath.Join(r.dir, "kvorumutl")))
	r.start(0, 1, 2)
	r.etcdctl(1, "put", "key", "old")
	r.pods[1].kill()
	r.etcdctl(2, "put", "key", "new")
	r.pods[0].kill()
	peers.Must(t, os.RemoveAll(r.volume(0)))

	steps := peers.CodeBlocks(t, "helm.md", "Recover from quorum loss")
	_, err := r.runBlock(steps[2])
	expectError(t, err, "exit status") // The servers have not been stopped.
	r.live = r.render(3, "--set=diagnosticMode.enabled=true")
	r.start(0, 1, 2)
	for ordinal := range 3 {
		r.waitForLog(ordinal, "diagnosticMode is enabled")
	}
	report, err := r.runBlock(steps[1])
	peers.Must(t, err)
	expectEqual(t, "survivors", strings.Count(report, "Last entry: term "), 2)
	_, err = r.runBlock(steps[2])
	peers.Must(t, err)

	r.live = r.render(3, "--set=clusterExists=true")
	r.start(0, 1, 2)
	for ordinal := range 3 {
		expectEqual(t, "value", r.etcdctl(ordinal, "get", "key", "--print-value-only"), "new")
	}
	r.expectBumped()
	copies, err := filepath.Glob(r.volume(1, "before-recovery-*", "member", "wal"))
	peers.Must(t, err)
	expectEqual(t, "copies of the other survivor", len(copies), 1)
}

func TestClusterExistsKeepsEmptyPodsWaiting(t *testing.T) {
	t.Parallel()
	r := installLocally(t, 3, "--set=clusterExists=true")
	expectEqual(t, "StatefulSet", r.live["StatefulSet/kvorum"],
		r.render(3, "--set=clusterExists=false", "--set=diagnosticMode.enabled=true")["StatefulSet/kvorum"])
	r.start(0, 1, 2)
	for ordinal := range 3 {
		r.waitForLog(ordinal, `"cluster_exists"`)
	}
}
