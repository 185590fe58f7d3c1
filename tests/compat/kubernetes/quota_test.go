package kubernetes

import (
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"testing"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"kvorum/tests/compat/peers"
)

// startAPIServer runs a copy of `prepared` with more flags, and returns the function that kills it.
func startAPIServer(t *testing.T, prepared *exec.Cmd, flags ...string) (kill func()) {
	t.Helper()
	cmd := exec.Command(prepared.Path, slices.Concat(prepared.Args[1:], flags)...)
	cmd.Dir = prepared.Dir
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	kill = func() {
		cmd.Process.Kill()
		cmd.Wait()
	}
	t.Cleanup(kill)
	return kill
}

// History fills the quota, and the API server restarts during the alarm. Its own compaction must
// free the space, because the members have no retention.
func TestAutoMaintenanceLetsARestartedAPIServerCompact(t *testing.T) {
	peers.FullOnly(t)
	kvorum := peers.KvorumProgram
	c := peers.StartCluster(t, []peers.Program{kvorum, kvorum, kvorum},
		"--auto-maintenance", "--quota-backend-bytes=8000000")
	prepared, kubeconfig := peers.KubeAPIServerCommand(t, c.Members[0])
	awaitKubectl := func(line string) {
		t.Helper()
		peers.Eventually(t, func() string {
			cmd := exec.Command(peers.KubernetesTool(t, "kubectl"), strings.Fields(line)...)
			cmd.Env = []string{"KUBECONFIG=" + kubeconfig, "HOME=" + prepared.Dir}
			if out, err := cmd.CombinedOutput(); err != nil {
				return fmt.Sprintf("%v: %s", err, out)
			}
			return ""
		})
	}
	kill := startAPIServer(t, prepared, "--etcd-compaction-interval=2s")
	awaitKubectl("get --raw=/readyz")
	client := c.Members[1].Client(t)
	peers.Eventually(t, func() string {
		if claim, err := client.Get(peers.WithTimeout(t), compactKey); err != nil || claim.Count == 0 {
			return fmt.Sprint("the API server has not begun to compact: ", err)
		}
		return ""
	})
	kill()

	for _, size := range []int{100_000, 100} {
		var err error
		for err == nil {
			_, err = client.Put(peers.WithTimeout(t), "filler", strings.Repeat("x", size))
		}
		if rpctypes.Error(err) != rpctypes.ErrNoSpace {
			t.Fatal(err)
		}
	}

	startAPIServer(t, prepared, "--etcd-compaction-interval=5s")
	awaitKubectl("create configmap after-the-alarm")
	peers.ExpectSameData(t, peers.Seats(t, c.Members...))
}
