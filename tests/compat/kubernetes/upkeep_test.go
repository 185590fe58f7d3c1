package kubernetes

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/protobuf/proto"

	"kvorum/tests/compat/peers"
)

const bump = 1_000_000_000 // revisions, as docs/restore.md has it

// Below API servers that run on, members change from etcd to kvorum in place, are defragmented, and one
// is replaced: no cache misses anything. Then a backup is restored with the flags that docs/restore.md
// names: watches that know later revisions end, and new caches equal the store.
func TestCachesThroughUpkeep(t *testing.T) {
	peers.FullOnly(t)
	if peers.OriginalUnderTest(t) {
		t.Skip("needs both programs")
	}
	s := newSite(t, peers.EtcdProgram)
	s.createPods()
	s.addServer()
	work := startControllers(t, s.servers, s.pods)
	for range s.members {
		work.awaitMore(t)
		s.takeOverNext()
	}
	work.awaitMore(t)
	s.compact()
	for _, m := range s.members {
		s.retry(func(ctx context.Context) error {
			_, err := m.Conn.Defragment(ctx, m.Addr)
			return err
		})
	}
	s.expectStore()
	saved := s.backUp()
	work.awaitMore(t)
	s.replaceLeader()
	work.awaitMore(t)
	work.end()
	s.expectStore()
	s.expectWrites()
	peers.ExpectSameData(t, s.members)

	before := s.servers
	s.restore(saved)
	for _, a := range before {
		for _, c := range []*cache{a.pods, a.namespaces, a.events} {
			c.expectCompacted(t)
		}
	}
	s.servers = nil
	s.addServer()
	s.addServer()
	s.expectSaved(before[0].pods)
	work = startControllers(t, s.servers, s.pods)
	work.awaitMore(t)
	s.compact()
	work.awaitMore(t)
	work.end()
	s.expectStore()
	s.expectWrites()
	peers.ExpectSameData(t, s.members)
}

// takeOverNext has kvorum go on in the place of an etcd, of the leader last.
func (s *site) takeOverNext() {
	s.t.Helper()
	next := peers.LeaderAmong(s.t, s.members).Server
	for _, m := range s.members {
		if m.Program == peers.EtcdProgram && m.Server != next {
			next = m.Server
			break
		}
	}
	if next.Program != peers.EtcdProgram {
		s.t.Fatalf("%s leads, and is no etcd any more; no other is one", next.Name)
	}
	next.Stop()
	s.c.Run(next, peers.KvorumProgram)
	next.Start()
}

// replaceLeader loses the leader with its disk, and brings a new member to its place.
func (s *site) replaceLeader() {
	s.t.Helper()
	lost := s.killLeader()
	if err := os.RemoveAll(lost.DataDir); err != nil {
		s.t.Fatal(err)
	}
	var rest []*peers.Server
	var at peers.Seat
	for _, m := range s.members {
		if m.Server != lost {
			rest, at = append(rest, m.Server), m
		}
	}
	s.retry(func(ctx context.Context) error {
		list, err := at.Conn.MemberList(ctx)
		if err != nil {
			return err
		}
		for _, m := range list.Members {
			if m.Name == lost.Name {
				_, err = at.Conn.MemberRemove(ctx, m.ID)
				return err
			}
		}
		return nil
	})
	s.retry(func(ctx context.Context) error {
		_, err := at.Conn.MemberAdd(ctx, []string{lost.PeerURL})
		if errors.Is(err, rpctypes.ErrPeerURLExist) {
			return nil // by an attempt that was not answered
		}
		return err
	})
	lost.JoinsExisting(rest...)
	lost.Start()
}

// backUp saves a snapshot to a file.
func (s *site) backUp() string {
	s.t.Helper()
	saved, err := s.members[0].Conn.Snapshot(peers.WithTimeout(s.t))
	if err != nil {
		s.t.Fatal(err)
	}
	defer saved.Close()
	file, err := os.Create(filepath.Join(s.t.TempDir(), "backup.db"))
	if err != nil {
		s.t.Fatal(err)
	}
	defer file.Close()
	if _, err := io.Copy(file, saved); err != nil {
		s.t.Fatal(err)
	}
	return file.Name()
}

func (s *site) restore(saved string) {
	s.t.Helper()
	for _, m := range s.members {
		m.Stop()
		if err := os.RemoveAll(m.DataDir); err != nil {
			s.t.Fatal(err)
		}
		out, err := exec.Command(peers.Kvorumutl(s.t), "snapshot", "restore", saved, "--data-dir", m.DataDir,
			"--name", m.Name, "--initial-advertise-peer-urls", m.PeerURL, "--initial-cluster", s.c.InitialCluster(),
			"--initial-cluster-token", "restored", "--bump-revision", fmt.Sprint(bump), "--mark-compacted").
			CombinedOutput()
		if err != nil {
			s.t.Fatalf("restoring %s: %v\n%s", m.Name, err, out)
		}
	}
	s.c.Start()
}

// expectCompacted wants the watch to end because all that it knows is compacted.
func (c *cache) expectCompacted(t testing.TB) {
	t.Helper()
	select {
	case <-c.ended:
		if !errors.Is(c.broken, rpctypes.ErrCompacted) {
			t.Errorf("%s ended with %v", c.name, c.broken)
		}
	case <-time.After(peers.WaitTimeout):
		t.Errorf("%s goes on after a restore, from revision %d", c.name, c.at())
	}
}

// expectSaved wants the pods to be as a cache had them at the revision of the backup.
func (s *site) expectSaved(before *cache) {
	s.t.Helper()
	now := s.servers[0].pods
	saved := now.from - bump
	if saved <= before.from || saved >= before.revision {
		s.t.Fatalf("the backup is of revision %d, not between %d and %d", saved, before.from, before.revision)
	}
	equal := func(a, b *mvccpb.KeyValue) bool { return proto.Equal(a, b) }
	if !maps.EqualFunc(before.then(saved), now.listed, equal) {
		s.t.Errorf("the pods are not as they were at revision %d", saved)
	}
}
