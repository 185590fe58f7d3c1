package healing

// Tests that no recovery gives the revision of a lost write a second meaning.

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"kvorum/tests/compat/peers"
)

// expectNoReuseOf writes "key" several times. A client that remembers it at the revision `lost` must
// then neither resume its watch nor overwrite the key.
func (m *member) expectNoReuseOf(lost int64) {
	m.t.Helper()
	for range 6 {
		m.put("key", "newer")
		swap := retry(m.t, m.Txn, &pb.TxnRequest{Compare: []*pb.Compare{{
			Key: []byte("key"), Target: pb.Compare_MOD, TargetUnion: &pb.Compare_ModRevision{ModRevision: lost},
		}}})
		if swap.Succeeded {
			m.t.Errorf("a compare-and-swap on the lost revision %d has succeeded", lost)
		}
	}
	client := m.Client(m.t)
	response := <-client.Watch(peers.WithTimeout(m.t), "key", clientv3.WithRev(lost+1))
	if response.CompactRevision <= lost {
		m.t.Errorf("a watch has resumed after the lost revision %d with %d events", lost, len(response.Events))
	}
}

func firstTimeline(t *testing.T, target string) string {
	timelines, err := os.ReadDir(filepath.Join(target, "v1"))
	peers.Must(t, err)
	return timelines[0].Name()
}

// expectRestorable checks that the first timeline still has a revision that a bump has compacted.
func expectRestorable(t *testing.T, target string, revision int64) {
	t.Helper()
	_, restored := restoreSnapshot(t, "file://"+target, "--timeline="+firstTimeline(t, target),
		fmt.Sprint("--to-revision=", revision))
	if restored != revision {
		t.Errorf("the first timeline was restored to revision %d; want %d", restored, revision)
	}
}

func TestQuorumRecoveriesBumpTheRevision(t *testing.T) {
	t.Parallel()
	for name, recovery := range map[string]func(*member){
		"Command": func(m *member) { m.recoverQuorum("--yes"+discardNewer, 0, "will be bumped") },
		"Flag": func(m *member) {
			m.Kill()
			m.AddFlags("--force-new-cluster", "--force-new-cluster-bump-revision=1000")
			m.Launch()
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c, target := newBackedUpCluster(t, 3)
			survivor, lost := c.outliveNewerMembers()
			recovery(survivor)
			survivor.expectValue("key", "old")
			survivor.expectNoReuseOf(lost)
			survivor.putBackedUp("key", "last")
			expectTimelines(t, target, 2)
			expectRestorable(t, target, lost-1)
		})
	}
}

func TestRecoverQuorumKeepsTheHistoryOnRequest(t *testing.T) {
	t.Parallel()
	for _, flag := range []string{"--bump-revision=0", "--mark-compacted=false"} {
		c := newCluster(t, 2).start()
		m, others := c.leader()
		m.put("key", "first")
		revision := m.header().Revision
		m.put("key", "second")
		others[0].Kill()
		m.recoverQuorum("--yes "+flag, 0, "NOT be bumped", fmt.Sprintf("at revision %d.", revision+1))
		retry(t, m.Range, &pb.RangeRequest{Key: []byte("key"), Revision: revision})
	}
}

// The second recovery from the same point must also skip the revisions of the first.
func TestBackupRecoveriesBumpTheRevision(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"Command", "Flag"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c, target := newBackedUpCluster(t, 1)
			m := c.members[0]
			point := m.putBackedUp("key", "old")
			lost := m.putBackedUp("key", "lost")
			timeline := firstTimeline(t, target)
			for round := range int64(2) {
				if name == "Flag" {
					// The record would refuse a second restore of this point.
					peers.Must(t, os.RemoveAll(filepath.Join(target, "v1", "bootstrap")))
					c.relaunchEmpty(restoreBackup, "--backup-restore-timeline="+timeline,
						fmt.Sprint("--backup-restore-revision=", point))
				} else {
					c.relaunchEmpty("--cluster-exists")
					m.runRecovery(fmt.Sprint("recover-from-backup --yes --timeline=", timeline, " --to-revision=", point), true)
				}
				m.expectValue("key", "old")
				if got, want := m.header().Revision, point+(round+1)*recoveryBump; got != want {
					t.Errorf("the revision is %d; want %d", got, want)
				}
				m.expectNoReuseOf(lost)
				lost = m.putBackedUp("key", "lost")
			}
			expectRestorable(t, target, point+1)
		})
	}
}
