package controlplane

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"kvorum/tests/compat/peers"
)

// The measurements behind the verdicts must detect real damage to a small cluster on etcd.
func TestDamageIsDetected(t *testing.T) {
	requireFull(t)
	const nodes = 4
	// The API server's compactor would panic after the rollback has removed its key.
	p := startPlane(t, logDir("damage"), "--etcd-compaction-interval=0")
	peers.Must(t, p.grow(nodes))
	copies := t.TempDir()

	// The store is copied, and stays down until both controllers have lost their leadership.
	for _, member := range p.cluster.Members {
		member.Kill()
	}
	for _, member := range p.cluster.Members {
		peers.Must(t, os.CopyFS(filepath.Join(copies, member.Name), os.DirFS(member.DataDir)))
	}
	peers.Must(t, p.await("lost leaderships", func(clusterStatus) bool { return p.lostLeaderships() >= 2 }))
	p.cluster.Start()

	// The nodes stop renewing their leases.
	peers.Must(t, p.kwok.process.Load().Signal(syscall.SIGSTOP))
	peers.Must(t, p.await("NotReady nodes", func(s clusterStatus) bool { return s.FailedNodes == nodes }))
	p.stopControllers()

	// The store is rolled back under the running API server, and loses these writes.
	writer := probe{plane: p}
	for i := range 10 {
		peers.Must(t, writer.write(i))
	}
	for _, member := range p.cluster.Members {
		member.Kill()
		peers.Must(t, os.RemoveAll(member.DataDir))
		peers.Must(t, os.Rename(filepath.Join(copies, member.Name), member.DataDir))
	}
	p.cluster.Start()
	peers.LeaderAmong(t, p.seats)

	var damaged outcome
	p.verify(&damaged)
	damaged.Nodes, damaged.Steady = healthy().Nodes, healthy().Steady
	failures := judge(healthy(), damaged)
	t.Logf("%q", failures)
	expectFailures(t, failures, "informers differ", "writes are lost", "NotReady", "leaderships")
}
