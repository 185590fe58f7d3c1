package healing

// These tests cover the upload of a continuous backup under faults.

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"kvorum/tests/compat/peers"
)

func kvorumutl(t *testing.T, args ...string) []byte {
	t.Helper()
	var stderr strings.Builder
	cmd := exec.Command(filepath.Join(filepath.Dir(peers.Kvorum(t)), "kvorumutl"), args...)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("kvorumutl %q: %v\n%s", args, err, stderr.String())
	}
	return out
}

// restoredHash restores a revision of the only timeline, and returns the hash of the result.
func restoredHash(t *testing.T, target string, revision int64) uint32 {
	t.Helper()
	file := filepath.Join(t.TempDir(), "snapshot.db")
	kvorumutl(t, "backup", "restore", "file://"+target, "--output", file, "--to-revision", fmt.Sprint(revision))
	var restored struct{ Hash uint32 }
	must(t, json.Unmarshal(kvorumutl(t, "hashkv", file, "-w", "json"), &restored))
	return restored.Hash
}

func expectTimelines(t *testing.T, target string, want int) {
	t.Helper()
	timelines, err := os.ReadDir(filepath.Join(target, "v1"))
	must(t, err)
	if len(timelines) != want {
		t.Fatalf("the backup has the timelines %v; want %d", timelines, want)
	}
}

func TestBackupRestoresRevisionsAcrossKillsAndOutages(t *testing.T) {
	t.Parallel()
	c, target := newBackedUpCluster(t, 3, "--backup-base-interval=1m")
	leader, _ := c.leader()
	leader.putBackedUp("key", "first")
	hashes := map[int64]uint32{}
	var revisions []int64
	write := func() {
		leader, _ = c.leader()
		lease := retry(t, leader.LeaseGrant, &pb.LeaseGrantRequest{TTL: 3600}).ID
		for i := range 20 {
			retry(t, leader.Put, &pb.PutRequest{
				Key: fmt.Append(nil, "key", rand.IntN(15)), Value: fmt.Append(nil, i), Lease: lease * int64(i%2),
			})
			hash := retry(t, leader.HashKV, &pb.HashKVRequest{})
			hashes[hash.HashRevision] = hash.Hash
			revisions = append(revisions, hash.HashRevision)
		}
		change(t, leader.LeaseRevoke, &pb.LeaseRevokeRequest{ID: lease}, "not found")
		change(t, leader.Compact, &pb.CompactionRequest{Revision: leader.header().Revision - 5}, "compacted")
	}
	for round := range 3 {
		write()
		if round > 0 {
			must(t, os.Rename(target, target+".away"))
		}
		write()
		killed := []*member{leader}
		if round == 2 { // No running process then knows the terms of the entries that wait.
			killed = c.members
		}
		for _, m := range killed {
			m.Kill()
		}
		launch(killed...)
		write()
		if round > 0 {
			must(t, os.Rename(target+".away", target))
		}
	}
	leader, _ = c.leader()
	last := leader.putBackedUp("key", "last")
	hashes[last] = leader.hash()
	for _, m := range c.members {
		m.Kill()
		m.wipe()
	}

	expectTimelines(t, target, 1)
	kvorumutl(t, "backup", "verify", "--all", "file://"+target)
	rand.Shuffle(len(revisions), func(i, j int) { revisions[i], revisions[j] = revisions[j], revisions[i] })
	for _, revision := range append(revisions[:20], last) {
		if got := restoredHash(t, target, revision); got != hashes[revision] {
			t.Errorf("revision %d is restored with the hash %d; want %d", revision, got, hashes[revision])
		}
	}
}

func TestOnlyAForcedNewClusterStartsATimeline(t *testing.T) {
	t.Parallel()
	c, target := newBackedUpCluster(t, 1)
	m := c.members[0]
	m.putBackedUp("key", "first")
	m.put("key", "just before the shutdown")
	revision, hash := m.header().Revision, m.hash()
	m.Stop()
	if got := restoredHash(t, target, revision); got != hash {
		t.Errorf("the last write before a shutdown is restored with the hash %d; want %d", got, hash)
	}
	m.Launch()
	m.putBackedUp("key", "second")
	expectTimelines(t, target, 1)

	m.Stop()
	m.AddFlags("--force-new-cluster")
	m.Launch()
	m.putBackedUp("key", "third")
	expectTimelines(t, target, 2)
}
