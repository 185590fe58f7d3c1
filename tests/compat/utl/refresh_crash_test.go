package utl

// This file tests what other programs find after a crash during a refresh of snap/db.

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"kvorum/tests/compat/accidents/volumes"
	"kvorum/tests/compat/peers"
)

var etcdOfRelease = map[string]peers.Program{
	"3.5": peers.Etcd35Program, "3.6": peers.Etcd36Program, "3.7": peers.EtcdProgram,
}

// startAtRelease returns a member that maintains snap/db at this cluster version.
func startAtRelease(t *testing.T, release string, flags ...string) *peers.Server {
	t.Helper()
	var s *peers.Server
	switch release {
	case "3.7":
		s = peers.StartKvorum(t, append(flags, "--keep-snap-db")...)
		awaitFile(t, snapDB(s))
		return s
	case "3.6":
		s = peers.StartKvorum(t, flags...)
		must(s.Client(t).Downgrade(peers.WithTimeout(t), clientv3.DowngradeEnable, release))(t)
		s.ExpectClusterVersion("3.6.0")
	case "3.5":
		s = peers.StartFormer(t, release, flags...)
		s.Stop()
		becomeKvorum(s, release)
		s.Start()
	}
	peers.Eventually(t, func() string {
		if s.Logged("The server is ready to downgrade") == 0 {
			return "the member has not written the bbolt file"
		}
		return ""
	})
	return s
}

// startOnCopy starts a program on a copy of the directory of a killed or paused member.
func startOnCopy(t *testing.T, program peers.Program, release string, member *peers.Server, flags ...string) *peers.Server {
	t.Helper()
	s := peers.NewClusterAt(t, func(int) peers.Site { return peers.Site{} }, []peers.Program{program}, flags...).Members[0]
	s.ExpectClusterVersion(release + ".0")
	copyTo(t, s.DataDir, member.DataDir)
	s.Start()
	return s
}

// The member is stopped before a random write, sync or rename of snap/db or its marker, and crashes there.
func TestSnapDBSurvivesCrashesDuringRefreshes(t *testing.T) {
	t.Parallel()
	for release := range etcdOfRelease {
		t.Run(release, func(t *testing.T) {
			t.Parallel()
			crashDuringRefreshes(t, release)
		})
	}
}

func crashDuringRefreshes(t *testing.T, release string) {
	if err := volumes.Available(); err != nil {
		t.Skipf("cannot cut the power: %v", err)
	}
	var flags []string
	if release != "3.7" { // At 3.7, etcd refuses a file that is behind the last Raft snapshot.
		flags = []string{"--snapshot-count=300"}
	}
	s, volume := startAtRelease(t, release, flags...), volumes.New(t)
	s.Stop()
	copyTo(t, filepath.Join(volume.Root, "data"), s.DataDir)
	useDataDir(s, filepath.Join(volume.Root, "data"))
	volume.Freeze()() // This syncs the copy.
	disk := newHaltingDisk(t, "*/member/[sS][nN][aA][pP][-/][dD][bB]*")
	s.Wrap(disk.enter()...)
	s.Start()
	w := newRandomWriter(t, s)
	for round := range peers.Rounds(20) {
		ctx, abort := context.WithCancel(t.Context())
		stop := w.start(ctx)
		w.awaitRefresh(s) // The first one after a start may rewrite the whole file.
		refreshed := fileRevision(t, snapDB(s))
		from, changes := "*", 16
		if round%3 == 2 { // The garbage soon causes a whole rewrite.
			from, changes = "*/snap/db.tmp*", 10
		}
		t.Logf("round %d: %s", round, disk.haltRunningServer(s, from, changes))
		abort()
		stop()
		if round%2 == 0 {
			afterReboot := volume.Fail()
			s.Kill()
			volume = afterReboot()
			useDataDir(s, filepath.Join(volume.Root, "data"))
		}
		s.Kill()

		file := filepath.Join(t.TempDir(), "db")
		copyTo(t, file, snapDB(s))
		others := map[string]summary{"etcd": summaryAfterRollback(t, etcdOfRelease[release], release, s)}
		if os.Getenv("KVORUM_FORMER_BIN") != "" {
			others["the former kvorum"] = summaryAfterRollback(t, peers.FormerKvorumProgram, release, s)
		}
		s.Start()
		expectOwnFile(t, s)
		want := w.recordNow()
		for program, got := range others {
			if got != want {
				t.Fatalf("%s has %+v, and the member %+v", program, got, want)
			}
		}
		if got := w.expectRecorded(file); got.Revision < refreshed && round%2 != 0 {
			t.Fatalf("the file went back from revision %d to %d", refreshed, got.Revision)
		}
	}
}

func summaryAfterRollback(t *testing.T, program peers.Program, release string, member *peers.Server) summary {
	t.Helper()
	s := startOnCopy(t, program, release, member)
	defer os.RemoveAll(s.DataDir)
	defer s.Kill()
	expectOwnFile(t, s)
	return peers.MustValue(summaryOfServer(peers.WithTimeout(t), s.Client(t)))(t)
}

// expectOwnFile fails the test if a start has taken the file for etcd's, and has replaced the backend with it.
func expectOwnFile(t *testing.T, s *peers.Server) {
	t.Helper()
	if replaced, _ := filepath.Glob(filepath.Join(s.DataDir, "member", "replaced-store*")); len(replaced) > 0 {
		t.Fatalf("the start has set aside %v", replaced)
	}
}

// etcd compares its quota with the highest used page. Without a rewrite, the file's garbage would exceed the quota.
func TestEtcd36HasSpaceForADatabaseThatFits(t *testing.T) {
	t.Parallel()
	quota := fmt.Sprint("--quota-backend-bytes=", 20_000_000)
	s := startAtRelease(t, "3.6", quota)
	client := s.Client(t)
	awaitRevision(t, s, putMegabytes(t, client, "stays/", 11))
	rollBack := func(moment string) {
		s.Pause()
		etcd := startOnCopy(t, peers.Etcd36Program, "3.6", s, quota)
		defer etcd.Kill()
		s.Resume()
		want := peers.MustValue(summaryOfServer(peers.WithTimeout(t), client))(t)
		if got := peers.MustValue(summaryOfServer(peers.WithTimeout(t), etcd.Client(t)))(t); got != want {
			t.Errorf("after a crash %s, etcd has %+v, and the member %+v", moment, got, want)
		}
		if _, err := etcd.Client(t).Put(peers.WithTimeout(t), "more", string(make([]byte, 100_000))); err != nil {
			t.Fatalf("after a crash %s, etcd rejects a put: %v", moment, err)
		}
	}
	for round := range 4 {
		revision := putMegabytes(t, client, "changes/", 3)
		rollBack(fmt.Sprint("before compaction ", round))
		must(client.Compact(peers.WithTimeout(t), revision, clientv3.WithCompactPhysical()))(t)
		putAndAwait(t, s)
	}
	rollBack("of the idle member")
}
