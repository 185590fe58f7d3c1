package kvorumctl

import (
	"bufio"
	"crypto/rand"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"kvorum/tests/compat/peers"
)

// spaceVolume is a tmpfs in the mount namespace of a process that resizes it on request.
type spaceVolume struct {
	path     string
	requests io.Writer
	replies  *bufio.Reader
}

func newSpaceVolume(t *testing.T, options string) *spaceVolume {
	t.Helper()
	dir := t.TempDir()
	holder := exec.Command("unshare", "--mount", "sh", "-ec", `mount -t tmpfs -o "$1" tmpfs "$0"
		while echo mounted && read -r options; do mount -o "remount,$options" "$0"; done`, dir, options)
	stdin := peers.MustValue(holder.StdinPipe())(t)
	v := &spaceVolume{requests: stdin, replies: bufio.NewReader(peers.MustValue(holder.StdoutPipe())(t))}
	if err := holder.Start(); err != nil {
		peers.Missing(t, "unshare")
	}
	t.Cleanup(func() {
		stdin.Close()
		holder.Wait()
	})
	if _, err := v.replies.ReadString('\n'); err != nil {
		t.Skip("mounting a tmpfs requires root")
	}
	v.path = fmt.Sprintf("/proc/%d/root%s", holder.Process.Pid, dir)
	return v
}

func (v *spaceVolume) resize(t *testing.T, options string) {
	t.Helper()
	peers.MustValue(fmt.Fprintln(v.requests, options))(t)
	peers.MustValue(v.replies.ReadString('\n'))(t)
}

func (v *spaceVolume) stat(t *testing.T) (s syscall.Statfs_t) {
	t.Helper()
	peers.Must(t, syscall.Statfs(v.path, &s))
	return s
}

// otherFiles is the directory of another program's files.
func (v *spaceVolume) otherFiles() string { return filepath.Join(v.path, "other") }

// fill adds files of another program until at most this much is free. The member allocates space
// too, so an allocation may fail, and the caller repeats the call.
func (v *spaceVolume) fill(t *testing.T, bytes, inodes int64) {
	t.Helper()
	peers.Must(t, os.MkdirAll(v.otherFiles(), 0o700))
	for {
		s := v.stat(t)
		surplus := int64(s.Bavail)*s.Bsize - bytes
		if surplus <= 0 && int64(s.Ffree) <= inodes {
			return
		}
		file, err := os.CreateTemp(v.otherFiles(), "")
		if err == nil && surplus > 0 {
			err = syscall.Fallocate(int(file.Fd()), 0, 0, surplus)
		}
		file.Close()
		if err != nil {
			return
		}
	}
}

// rewriteLargeValue overwrites a value of 1 MB and compacts regularly. It returns the first error.
func rewriteLargeValue(t *testing.T, m *peers.Server, times int) error {
	client, value := m.Client(t), make([]byte, 1_000_000)
	rand.Read(value)
	for i := 1; i <= times; i++ {
		put, err := client.Put(peers.WithTimeout(t), "large", string(value))
		if err != nil {
			return fmt.Errorf("put %d: %w", i, err)
		}
		if i%20 == 0 {
			peers.MustValue(client.Compact(peers.WithTimeout(t), put.Header.Revision, clientv3.WithCompactPhysical()))(t)
		}
	}
	return nil
}

func TestSpaceOfASmallVolumeOutlastsTheWrites(t *testing.T) {
	peers.FullOnly(t)
	c := peers.NewClusterAt(t, plainSite, []peers.Program{ours, ours, ours}, "--election-timeout=5000")
	m := c.Members
	m[0].AddFlags("--data-dir=" + newSpaceVolume(t, "size=600m").path + "/data")
	m[1].AddFlags("--data-dir=" + newSpaceVolume(t, "size=400m").path + "/data")
	m[2].AddFlags("--wal-dir=" + newSpaceVolume(t, "size=256m").path + "/wal")
	c.Start()
	for _, member := range m {
		peers.Must(t, rewriteLargeValue(t, member, 240))
	}
	for _, member := range m {
		member.Kill()
	}
	c.Start()
	for _, member := range m {
		got := peers.MustValue(member.Client(t).Get(peers.WithTimeout(t), "large"))(t)
		if got.Kvs[0].Version != 720 {
			t.Errorf("%s has version %d", member.Name, got.Kvs[0].Version)
		}
	}
}

// Only --max-wals=0 lets the WAL fill its own volume.
func TestSpaceAddedToAFullWALVolumeIsUsed(t *testing.T) {
	v := newSpaceVolume(t, "size=130m")
	m := peers.StartKvorum(t, "--wal-dir="+v.path+"/wal", "--max-wals=0")
	err := rewriteLargeValue(t, m, 140)
	if err == nil || !strings.Contains(err.Error(), "database space exceeded") {
		t.Fatalf("got %v on a full volume", err)
	}
	s := spaceTrial{t: t, members: []*peers.Server{m}}
	s.awaitFinding("disk-full", func() {})
	s.follow("add disk space", func() { v.resize(t, "size=300m") })
	s.expectCure()
}

func TestSpaceIsTakenFromAFailingBackupLastAndLeavesAGap(t *testing.T) {
	peers.FullOnly(t)
	v, target := newSpaceVolume(t, "size=400m"), newSpaceVolume(t, "size=50m")
	m := peers.StartKvorum(t, "--wal-dir="+v.path+"/wal", "--max-wals=100", "--backup-url=file://"+target.path)
	peers.Must(t, rewriteLargeValue(t, m, 1))
	awaitMetricLine(t, m, "kvorum_backup_revision 2")
	target.fill(t, 0, spaceUnlimited)
	peers.Must(t, rewriteLargeValue(t, m, 200))
	if m.LoggedPart("purged a WAL segment") > 0 {
		t.Errorf("a segment was purged with %d blocks free", v.stat(t).Bavail)
	}
	peers.Must(t, rewriteLargeValue(t, m, 220))
	target.resize(t, "size=200m")
	awaitMetricLine(t, m, "kvorum_backup_gaps_total 1")
	awaitMetricLine(t, m, "kvorum_backup_revision 422")
}

func TestSpaceOfTheSmallestWALVolumeKeepsASegmentForTheBackup(t *testing.T) {
	peers.FullOnly(t)
	v, target := newSpaceVolume(t, "size=226m"), newSpaceVolume(t, "size=50m")
	m := peers.StartKvorum(t, "--wal-dir="+v.path+"/wal", "--backup-url=file://"+target.path)
	peers.Must(t, rewriteLargeValue(t, m, 1))
	awaitMetricLine(t, m, "kvorum_backup_revision 2")
	target.fill(t, 0, spaceUnlimited)
	peers.Must(t, rewriteLargeValue(t, m, 110))
	target.resize(t, "size=250m")
	awaitMetricLine(t, m, "kvorum_backup_revision 112")
	awaitMetricLine(t, m, "kvorum_backup_gaps_total 0")
}

func awaitMetricLine(t *testing.T, m *peers.Server, line string) {
	t.Helper()
	peers.Eventually(t, func() string {
		if !strings.Contains(m.MetricsText(t), "\n"+line+"\n") {
			return "the metrics lack " + line
		}
		return ""
	})
}
