package utl

// This file tests the refreshes of snap/db in a running member.

import (
	"archive/tar"
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"
	"time"

	bolt "go.etcd.io/bbolt"
	clientv3 "go.etcd.io/etcd/client/v3"
	"golang.org/x/sys/unix"

	"kvorum/tests/compat/peers"
)

// greatestAge is the time for which docs/snap-db.md allows the file to lack a write.
const greatestAge = 10 * time.Second

func snapDB(s *peers.Server) string { return filepath.Join(s.DataDir, "member", "snap", "db") }

// fileRevision returns the revision of the file's last record, or 0 if the file is missing or has none.
func fileRevision(t testing.TB, path string) (revision int64) {
	t.Helper()
	if !exists(path) {
		return 0
	}
	db := peers.MustValue(bolt.Open(path, 0, &bolt.Options{ReadOnly: true, Timeout: time.Second}))(t)
	defer db.Close()
	must(0, db.View(func(tx *bolt.Tx) error {
		if key, _ := tx.Bucket([]byte("key")).Cursor().Last(); key != nil {
			revision = int64(binary.BigEndian.Uint64(key))
		}
		return nil
	}))(t)
	return revision
}

// awaitRevision waits until the file has a revision that was just acknowledged. A busy host gets twice the time.
func awaitRevision(t testing.TB, s *peers.Server, revision int64) {
	t.Helper()
	begin, limit := time.Now(), 2*greatestAge
	if peers.AllSteps() {
		limit = greatestAge
	}
	peers.Eventually(t, func() string {
		got := fileRevision(t, snapDB(s))
		if got >= revision {
			return ""
		}
		if time.Since(begin) > limit {
			t.Fatalf("after %v, snap/db has revision %d instead of %d", limit, got, revision)
		}
		return "a refresh"
	})
}

// awaitRefresh waits for a refresh that has a write which the file lacks now.
func (w *randomWriter) awaitRefresh(s *peers.Server) {
	w.t.Helper()
	awaitRevision(w.t, s, max(w.last().Revision, fileRevision(w.t, snapDB(s)))+1)
}

// putAndAwait puts a key, and waits until the file has it.
func putAndAwait(t testing.TB, s *peers.Server) {
	t.Helper()
	awaitRevision(t, s, peers.MustValue(s.Client(t).Put(peers.WithTimeout(t), "last", ""))(t).Header.Revision)
}

// stalledCopy runs a command whose output is a full pipe, so that it advances only when the test reads.
type stalledCopy struct {
	t       testing.TB
	command *exec.Cmd
	pipe    *os.File
	filler  int
	output  bytes.Buffer
}

func startStalledCopy(t testing.TB, program string, args ...string) *stalledCopy {
	reader, writer, err := os.Pipe()
	must(0, err)(t)
	defer writer.Close()
	c := &stalledCopy{t: t, command: exec.CommandContext(t.Context(), program, args...), pipe: reader}
	t.Cleanup(func() { reader.Close() })
	c.filler = peers.MustValue(unix.FcntlInt(writer.Fd(), unix.F_GETPIPE_SZ, 0))(t)
	must(writer.Write(make([]byte, c.filler)))(t)
	c.command.Stdout = writer
	must(0, c.command.Start())(t)
	return c
}

// readMetaPages lets the command copy the beginning of the file.
func (c *stalledCopy) readMetaPages() {
	must(io.CopyN(io.Discard, c.pipe, int64(c.filler)))(c.t)
	must(io.CopyN(&c.output, c.pipe, int64(2*os.Getpagesize())))(c.t)
}

// finish returns the command's whole output. It ignores the exit code, which tar sets if the file has changed.
func (c *stalledCopy) finish() *bytes.Buffer {
	must(io.Copy(&c.output, c.pipe))(c.t)
	_ = c.command.Wait()
	return &c.output
}

// One refresh comes after tar has read the file's size, and another after both programs have read the meta pages.
func TestCopiesOfSnapDBAreWholeDuringRefreshes(t *testing.T) {
	t.Parallel()
	s := peers.StartKvorum(t)
	w := newRandomWriter(t, s)
	revision := putMegabytes(t, w.client, "stays/", 4) // The writes then do not cause a whole rewrite.
	s.Stop()
	s.AddFlags("--keep-snap-db")
	s.Start()
	awaitRevision(t, s, revision)
	first := peers.MustValue(os.Stat(snapDB(s)))(t)
	w.recordNow()
	stop := w.start(t.Context())
	byCp := startStalledCopy(t, "cp", snapDB(s), "/dev/stdout")
	byTar := startStalledCopy(t, "tar", "--blocking-factor=1", "-cf", "-", "-C", filepath.Dir(snapDB(s)), "db")
	w.awaitRefresh(s)
	byCp.readMetaPages()
	byTar.readMetaPages()
	w.awaitRefresh(s)
	stop()
	if !os.SameFile(first, peers.MustValue(os.Stat(snapDB(s)))(t)) {
		t.Fatal("the member has replaced the file, so no refresh may have overlapped the copies")
	}
	archive := tar.NewReader(byTar.finish())
	must(archive.Next())(t)
	for program, content := range map[string]io.Reader{"cp": byCp.finish(), "tar": archive} {
		path := filepath.Join(t.TempDir(), program)
		writeFile(t, path, peers.MustValue(io.ReadAll(content))(t))
		w.expectRecorded(path)
	}
}

func TestAnIdleMemberDoesNotWriteSnapDB(t *testing.T) {
	t.Parallel()
	s := peers.StartKvorum(t, "--keep-snap-db")
	client := s.Client(t)
	lease := peers.MustValue(client.Grant(peers.WithTimeout(t), 600))(t)
	putAndAwait(t, s)
	modified := func() (times [2]time.Time) {
		for i, path := range []string{snapDB(s), filepath.Join(s.DataDir, "member", "SNAP-DB")} {
			times[i] = peers.MustValue(os.Stat(path))(t).ModTime()
		}
		return times
	}
	<-time.After(time.Second) // The refresh may still be finishing.
	before := modified()
	must(client.Get(peers.WithTimeout(t), "last"))(t)
	must(client.KeepAliveOnce(peers.WithTimeout(t), lease.ID))(t)
	<-time.After(greatestAge)
	s.Stop()
	if after := modified(); after != before {
		t.Errorf("the modification times of snap/db and its marker went from %v to %v", before, after)
	}
}

// putMegabytes writes ten values of 100 KB for each megabyte, and returns the last revision.
func putMegabytes(t testing.TB, client *clientv3.Client, prefix string, megabytes int) (revision int64) {
	t.Helper()
	value := randomText(rand.New(rand.NewPCG(1, 1)), 100_000)
	for i := range 10 * megabytes {
		revision = peers.MustValue(client.Put(peers.WithTimeout(t), fmt.Sprint(prefix, i), value))(t).Header.Revision
	}
	return revision
}

// expectAlwaysPresent fails the test if the file is missing at any check before the test ends.
func expectAlwaysPresent(t *testing.T, path string) {
	var checking sync.WaitGroup
	t.Cleanup(checking.Wait)
	checking.Go(func() {
		for ; t.Context().Err() == nil; <-time.After(2 * time.Millisecond) {
			if !exists(path) {
				t.Errorf("%s has disappeared", path)
				return
			}
		}
	})
}

// startWithAStoppedFollower returns a leader and a killed follower whose file has so many megabytes. The follower's
// directory is moved to dataDir, and it needs a snapshot in which those keys are deleted and compacted.
func startWithAStoppedFollower(t *testing.T, dataDir string, megabytes int, flags ...string) (leader, follower *peers.Server) {
	c := peers.StartCluster(t, []peers.Program{peers.KvorumProgram, peers.KvorumProgram, peers.KvorumProgram},
		append(flags, "--keep-snap-db", "--snapshot-count=20", "--snapshot-catchup-entries=10")...)
	leader, follower = peers.LeaderAmong(t, peers.Seats(t, c.Members...)).Server, c.Members[0]
	if follower == leader {
		follower = c.Members[1]
	}
	client := leader.Client(t)
	awaitRevision(t, follower, putMegabytes(t, client, "old/", megabytes))
	follower.Kill()
	copyTo(t, dataDir, follower.DataDir)
	useDataDir(follower, dataDir)
	expectAlwaysPresent(t, snapDB(follower))
	must(client.Delete(peers.WithTimeout(t), "old/", clientv3.WithPrefix()))(t)
	must(client.Compact(peers.WithTimeout(t), putMegabytes(t, client, "new/", megabytes+5)))(t)
	return leader, follower
}

func useDataDir(s *peers.Server, dataDir string) {
	s.DataDir = dataDir
	s.AddFlags("--data-dir=" + dataDir)
}

// expectCaughtUp checks that the follower has installed a snapshot, and that its refreshes continue from there.
func expectCaughtUp(t *testing.T, leader, follower *peers.Server) {
	t.Helper()
	must(follower.Client(t).Get(peers.WithTimeout(t), "any"))(t)
	if follower.Logged("applied snapshot") == 0 {
		t.Fatal("the follower has caught up without a snapshot")
	}
	putAndAwait(t, follower)
	putAndAwait(t, follower)
	follower.Kill()
	want := peers.MustValue(summaryOfServer(peers.WithTimeout(t), leader.Client(t)))(t)
	if got := summaryOfFile(t, snapDB(follower)); got != want {
		t.Errorf("the follower's file has %+v, and the leader %+v", got, want)
	}
}

func TestSnapDBFollowsASnapshotFromTheLeader(t *testing.T) {
	t.Parallel()
	for _, format := range []string{"auto", "bbolt"} {
		t.Run(format, func(t *testing.T) {
			t.Parallel()
			leader, follower := startWithAStoppedFollower(t, filepath.Join(t.TempDir(), "data"), 1,
				"--snapshot-send-format="+format)
			follower.Start()
			expectCaughtUp(t, leader, follower)
		})
	}
}

func TestSnapDBOutlastsASnapshotThatDoesNotFit(t *testing.T) {
	t.Parallel()
	disk := newSmallDisk(t, 600)
	leader, follower := startWithAStoppedFollower(t, filepath.Join(disk.path, "data"), 18)
	before := summaryOfFile(t, snapDB(follower))
	disk.leaveFree(20)
	follower.Launch()
	peers.Eventually(t, func() string {
		if follower.LoggedPart(" bytes are free") == 0 {
			return "the follower has not reported the missing bytes"
		}
		return ""
	})
	<-time.After(2 * time.Second) // The follower reacts to the rejection.
	follower.Pause()
	if after := summaryOfFile(t, snapDB(follower)); after != before {
		t.Errorf("the file had %+v, and has %+v", before, after)
	}
	disk.clear()
	follower.Resume()
	follower.WaitReady()
	expectCaughtUp(t, leader, follower)
}
