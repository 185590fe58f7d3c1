package healing

// These tests cover the first start of a cluster beside a continuous backup.

import (
	"crypto/rand"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"kvorum/tests/compat/peers"
)

const (
	restoreBackup = "--backup-bootstrap=restore"
	withoutBump   = "--backup-restore-bump-revision=0"
	restoring     = "auto-join is restoring the backup"
)

// newBackedUpCluster starts a cluster that backs up to the returned directory.
func newBackedUpCluster(t *testing.T, size int, flags ...string) (*cluster, string) {
	t.Helper()
	target := filepath.Join(t.TempDir(), "backup")
	peers.Must(t, os.Mkdir(target, 0o700))
	return newCluster(t, size, append(flags, "--backup-url=file://"+target, "--auto-join-bootstrap")...).start(), target
}

// putBackedUp writes a key, waits until the write is restorable, and returns its revision.
func (m *member) putBackedUp(key, value string) int64 {
	m.t.Helper()
	revision := retry(m.t, m.Put, &pb.PutRequest{Key: []byte(key), Value: []byte(value)}).Header.Revision
	peers.Eventually(m.t, func() string {
		if m.metric("kvorum_backup_revision") < float64(revision) || m.metric("kvorum_backup_age_seconds") > 0 {
			return fmt.Sprintf("revision %d is not in the backup", revision)
		}
		return ""
	})
	return revision
}

// relaunchEmpty wipes all members, and launches them with further flags.
func (c *cluster) relaunchEmpty(flags ...string) {
	c.killAll()
	for _, m := range c.members {
		m.wipe()
		m.AddFlags(flags...)
	}
	launch(c.members...)
}

func (m *member) hash() uint32 {
	m.t.Helper()
	retry(m.t, m.Range, &pb.RangeRequest{Key: []byte("key")}) // Waits until the member is current.
	return retry(m.t, m.HashKV, &pb.HashKVRequest{}).Hash
}

// awaitDetail waits until the member waits for `reason`, with a detail that contains `text`.
func (m *member) awaitDetail(reason, text string) {
	m.t.Helper()
	peers.Eventually(m.t, func() string {
		if detail := fmt.Sprint(m.awaitWaiting(reason)["detail"]); !strings.Contains(detail, text) {
			return fmt.Sprintf("%s reports %q; want %q", m.Name, detail, text)
		}
		return ""
	})
}

func TestWipedMembersRestoreOnePoint(t *testing.T) {
	t.Parallel()
	c, _ := newBackedUpCluster(t, 3)
	leader, _ := c.leader()
	for i := range 20 {
		leader.put(fmt.Sprint("key", i%7), fmt.Sprint(i))
	}
	revision := leader.putBackedUp("key", "value")
	hash, clusterID := leader.hash(), leader.header().ClusterId

	c.relaunchEmpty()
	for _, m := range c.members {
		m.awaitWaiting("backup_exists")
	}
	consistently(t, silence/2, serving(c.members...))

	c.relaunchEmpty(restoreBackup, withoutBump)
	awaitVoters(t, c.members...)
	for _, m := range c.members {
		if h := m.header(); h.Revision != revision || h.ClusterId == clusterID || m.hash() != hash {
			t.Fatalf("%s has %v and the hash %d; want revision %d, a new ID and the hash %d",
				m.Name, h, m.hash(), revision, hash)
		}
	}

	// A member that is wiped later receives the restored data from the leader.
	leader, followers := c.leader()
	leader.putBackedUp("later", "value")
	wiped := followers[0]
	restores := wiped.Logged(restoring)
	wiped.wipe()
	wiped.Launch()
	awaitVoters(t, c.members...)
	if wiped.hash() != leader.hash() || wiped.Logged(restoring) != restores {
		t.Errorf("the wiped member has the hash %d, and has restored %d times; want the hash %d",
			wiped.hash(), wiped.Logged(restoring)-restores, leader.hash())
	}

	kvorumctl := filepath.Join(filepath.Dir(peers.Kvorum(t)), "kvorumctl")
	out, err := exec.Command(kvorumctl, "status", "--endpoints", leader.URL()).Output()
	if !strings.Contains(string(out), "\nBackup: ") {
		t.Errorf("kvorumctl status shows no backup (%v):\n%s", err, out)
	}
}

func TestRestoreOfARevisionWithABump(t *testing.T) {
	t.Parallel()
	const bump = 1000
	c, _ := newBackedUpCluster(t, 3)
	leader, _ := c.leader()
	leader.putBackedUp("key", "first")
	leader.raise(pb.AlarmType_NOSPACE, leader.id())
	// NOSPACE allows only deletes.
	revision := retry(t, leader.DeleteRange, &pb.DeleteRangeRequest{Key: []byte("key")}).Header.Revision
	retry(t, leader.Alarm, &pb.AlarmRequest{
		Action: pb.AlarmRequest_DEACTIVATE, MemberID: leader.id(), Alarm: pb.AlarmType_NOSPACE,
	})
	leader.putBackedUp("key", "last")

	c.relaunchEmpty(restoreBackup, fmt.Sprint("--backup-restore-revision=", revision),
		fmt.Sprint("--backup-restore-bump-revision=", bump))
	awaitVoters(t, c.members...)
	for _, m := range c.members {
		read := retry(t, m.Range, &pb.RangeRequest{Key: []byte("key")})
		if read.Header.Revision != revision+bump || read.Count != 0 || m.hasAlarm(pb.AlarmType_NOSPACE) {
			t.Errorf("%s has %v, or an alarm; want no key at revision %d", m.Name, read, revision+bump)
		}
		_, err := once(m.Range, &pb.RangeRequest{Key: []byte("key"), Revision: revision})
		if err == nil || !strings.Contains(err.Error(), "compacted") {
			t.Errorf("a read before the bump at %s returns %v", m.Name, err)
		}
	}
	c.members[0].put("key", "new")
	c.members[1].Kill()
	c.members[1].Launch()
	if got, want := c.members[1].hash(), c.members[0].hash(); got != want {
		t.Errorf("a restarted member has the hash %d; want %d", got, want)
	}
}

func TestEmptyStartKeepsTheEarlierTimeline(t *testing.T) {
	t.Parallel()
	c, target := newBackedUpCluster(t, 1)
	m := c.members[0]
	m.putBackedUp("key", "first")
	timelines, err := os.ReadDir(filepath.Join(target, "v1"))
	peers.Must(t, err)

	c.relaunchEmpty("--backup-bootstrap=empty")
	if revision := m.header().Revision; revision != 1 {
		t.Fatalf("an empty cluster has revision %d", revision)
	}
	m.putBackedUp("key", "second")

	c.relaunchEmpty() // The flag is still set.
	m.awaitDetail("backup_failed", "--backup-bootstrap=empty has already created a cluster")

	c.relaunchEmpty(restoreBackup)
	m.awaitDetail("backup_failed", "2 timelines")
	c.relaunchEmpty("--backup-restore-timeline=latest")
	m.expectValue("key", "second")
	c.relaunchEmpty("--backup-restore-timeline=" + timelines[0].Name())
	m.expectValue("key", "first")
	m.putBackedUp("key", "third")

	c.relaunchEmpty() // The timeline is still set.
	record := "v1/bootstrap/restore-" + timelines[0].Name() + "-0"
	m.awaitDetail("backup_failed", "delete "+record)
	peers.Must(t, os.RemoveAll(filepath.Join(target, record)))
	m.expectValue("key", "first")
}

func TestUnreachableTargetOrWrongKeyNeverMeansEmpty(t *testing.T) {
	t.Parallel()
	keyFile := func(digit string) string {
		path := filepath.Join(t.TempDir(), "keys")
		peers.Must(t, os.WriteFile(path, []byte(strings.Repeat(digit, 64)+"\n"), 0o600))
		return "--backup-key-file=" + path
	}
	rightKey := keyFile("1")
	c, target := newBackedUpCluster(t, 1, rightKey)
	m := c.members[0]
	m.putBackedUp("key", "value")
	c.relaunchEmpty(restoreBackup, keyFile("2"))
	m.awaitDetail("backup_failed", "key")

	m.Kill()
	peers.Must(t, os.Rename(target, target+".away"))
	c.relaunchEmpty(rightKey)
	m.awaitDetail("backup_failed", "cannot determine whether a backup exists")
	if code, body := m.get("/livez"); code != http.StatusOK {
		t.Errorf("/livez of a waiting member returns %d %s", code, body)
	}
	consistently(t, silence/2, serving(m))
	peers.Must(t, os.Rename(target+".away", target))
	m.expectValue("key", "value")
}

func TestKillsDuringTheRestore(t *testing.T) {
	t.Parallel()
	c, _ := newBackedUpCluster(t, 3)
	leader, _ := c.leader()
	for i := range 30 {
		leader.put(fmt.Sprint("key", i), strings.Repeat(rand.Text(), 20_000))
	}
	leader.putBackedUp("key", "value")
	hash := leader.hash()

	c.relaunchEmpty(restoreBackup, withoutBump)
	first := c.members[0]
	first.killAt(0, restoring)
	first.Launch()
	first.killAt(0, "auto-join is starting from the backup", "auto-join is joining the cluster")
	first.Launch()
	awaitVoters(t, c.members...)
	for _, m := range c.members {
		if m.hash() != hash || len(m.files("member/*/restore.tmp")) > 0 {
			t.Errorf("%s has the hash %d and the files %q; want the hash %d",
				m.Name, m.hash(), m.files("member/*/restore.tmp"), hash)
		}
	}
}
