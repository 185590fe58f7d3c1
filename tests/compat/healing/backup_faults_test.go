package healing

// These tests cover the upload of a continuous backup under faults.

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"kvorum/tests/compat/peers"
)

// restoredHash restores a revision of the only timeline, and returns the hash of the result.
func restoredHash(t *testing.T, target string, revision int64) uint32 {
	t.Helper()
	file, _ := restoreSnapshot(t, "file://"+target, fmt.Sprint("--to-revision=", revision))
	var restored struct{ Hash uint32 }
	peers.Must(t, json.Unmarshal(runTool(t, peers.Kvorumutl(t), "hashkv", file, "-w", "json"), &restored))
	return restored.Hash
}

func expectTimelines(t *testing.T, target string, want int) {
	t.Helper()
	timelines, err := os.ReadDir(filepath.Join(target, "v1"))
	peers.Must(t, err)
	if len(timelines) != want {
		t.Fatalf("the backup has the timelines %v; want %d", timelines, want)
	}
}

// awaitBackup waits until all writes so far are restorable, while further writes continue.
func (c *cluster) awaitBackup() {
	c.t.Helper()
	revision := retry(c.t, c.members[0].Range, &pb.RangeRequest{Key: []byte("key")}).Header.Revision
	peers.Eventually(c.t, func() string {
		if leader, _ := c.leader(); leader.metric("kvorum_backup_revision") < float64(revision) {
			return fmt.Sprintf("revision %d is not in the backup", revision)
		}
		return ""
	})
}

// awaitBackupFailure waits until another backup operation has failed.
func (c *cluster) awaitBackupFailure() {
	c.t.Helper()
	failures := func() (sum float64) {
		for _, m := range c.members {
			sum += m.metric("kvorum_backup_failures_total")
		}
		return sum
	}
	before := failures()
	peers.Eventually(c.t, func() string {
		if failures() == before {
			return "no member has noticed the outage of the target"
		}
		return ""
	})
}

func (c *cluster) killAll() {
	for _, m := range c.members {
		m.Kill()
	}
}

func (c *cluster) crashLeader() {
	leader, _ := c.leader()
	leader.Kill()
	leader.Launch()
}

func TestBackupRestoresRevisionsAcrossKillsAndOutages(t *testing.T) {
	t.Parallel()
	t.Run("Directory", func(t *testing.T) {
		t.Parallel()
		testBackupUnderFaults(t, newDirectoryTarget(t), "")
	})
	t.Run("EncryptedS3", func(t *testing.T) {
		t.Parallel()
		keyFile := filepath.Join(t.TempDir(), "keys")
		peers.Must(t, os.WriteFile(keyFile, []byte(strings.Repeat("1", 64)), 0o600))
		testBackupUnderFaults(t, newMinioTarget(t), keyFile)
	})
}

func testBackupUnderFaults(t *testing.T, target backupTarget, keyFile string) {
	const (
		size    = 3
		maxLoss = 5 * time.Second
		// The load needs at least maxLoss for this many writes, and longer on a slow host.
		maxLostWrites = size * int(maxLoss/loadInterval)
	)
	rounds, restores := 3, 20
	if testing.Short() {
		rounds, restores = 1, 3
	}
	var keys []string
	if keyFile != "" {
		keys = []string{"--backup-key-file=" + keyFile}
	}
	c := newClusterAt(t, mainCA(t).Site, kvorums(size), append(keys, "--client-cert-auth", "--bcrypt-cost=4",
		"--backup-url="+target.url, "--backup-base-interval=10s")...).start()
	c.members[0].enableAuth()
	l := startLoad(t, c.members...)
	c.awaitBackup()
	c.members[0].expireLease()

	h := history{cluster: c, load: l}
	for range rounds {
		h.step()
		c.crashLeader()
		h.step()
		target.stop()
		c.awaitBackupFailure()
		c.crashLeader()
		h.step()
		c.killAll() // No running process then knows the terms of the entries that wait.
		launch(c.members...)
		h.step()
		target.start()
		c.awaitBackup()
	}

	// The target stays healthy. The members die under load, after more writes than may be lost.
	c.crashLeader()
	for end := l.count() + maxLostWrites*6/5; l.count() < end; {
		l.awaitProgress()
	}
	c.killAll()
	l.stop()
	l.writers.Wait()
	snapshot, latest := restoreSnapshot(t, target.url, keys...)
	lost, span := l.after(latest)
	t.Logf("the backup ends at revision %d, and lacks %d writes of the last %v", latest, lost, span)
	if lost > maxLostWrites || span > maxLoss && !testing.Short() {
		t.Errorf("more than %v of acknowledged writes are lost", maxLoss)
	}

	// The cluster runs once more, with another target, to report its state at that revision.
	otherTarget := "--backup-url=" + newDirectoryTarget(t).url
	for _, m := range c.members {
		m.AddFlags(otherTarget)
		m.Launch()
	}
	want := c.members[0].stateAt(latest)
	c.killAll()
	for _, m := range c.members {
		m.wipe()
	}

	runTool(t, peers.Kvorumutl(t), append([]string{"backup", "verify", "--all", target.url}, keys...)...)
	for _, program := range []peers.Program{peers.KvorumProgram, peers.EtcdProgram} {
		m, user := expectServed(t, program, snapshot, want), userOfStep(h.steps)
		retry(t, m.putAs(user), &pb.PutRequest{Key: []byte(user)})
		m.Kill()
	}
	for _, i := range rand.Perm(len(h.states))[:restores] {
		want := h.states[i]
		snapshot, _ := restoreSnapshot(t, target.url, append(keys, fmt.Sprint("--to-revision=", want.Revision))...)
		expectServed(t, peers.KvorumProgram, snapshot, want).Kill()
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

// The initial corruption check waits for the lost members, after the WAL has been rewritten.
func TestAnInterruptedForcedStartLeavesTheTimeline(t *testing.T) {
	t.Parallel()
	c, _ := newBackedUpCluster(t, 3)
	c.awaitBackup()
	m := c.members[0]
	m.Stop()
	for _, lost := range c.members[1:] {
		lost.Pause()
		defer lost.Kill()
	}
	record := filepath.Join(m.DataDir, "member", "BACKUP")
	before, _ := os.ReadFile(record) // A follower may not have found the timeline yet.

	m.AddFlags("--force-new-cluster", "--feature-gates=InitialCorruptCheck=true")
	m.Launch()
	peers.Eventually(t, func() string {
		if m.Logged("starting initial corruption check") == 0 {
			return "the initial corruption check has not started"
		}
		return ""
	})
	m.Kill()
	after, err := os.ReadFile(record)
	peers.Must(t, err)
	if string(after) == string(before) {
		t.Errorf("the member would continue the timeline %q of its former cluster", after)
	}
}
