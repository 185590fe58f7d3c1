package damage

import (
	"io"
	"os"
	"path/filepath"
	"slices"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"kvorum/tests/compat/peers"
)

// base is an undamaged data directory that trials copy.
type base struct {
	recipe
	*history
	member  string
	cluster []string
	image   image
	tail    walTail
	// Another member of the cluster, which is started undamaged to make a quorum.
	partner      string
	partnerImage image
	// The number of writes that are certain to exist outside the WAL, for example because the member
	// was stopped cleanly after them.
	flushed int
}

type recipe struct {
	name    string
	weight  int // the relative number of trials
	flags   []string
	prepare func(*testing.T, *base)
	has     []string // kinds of files that the directory is meant to contain
}

var frequentSnapshots = []string{"--snapshot-count=40", "--snapshot-catchup-entries=10"}
var bboltSnapshots = append([]string{"--snapshot-send-format=bbolt"}, frequentSnapshots...)

// Trials on several segments are rare because each start reads 64 MB per segment.
var recipes = []recipe{
	{"killed", 6, nil, single(writes(150), killed), []string{"tmp"}},
	{"stopped", 4, nil, single(writes(150), stopped), nil},
	{"restarted and killed", 4, nil, single(writes(80), stopped, started, writes(70), killed), nil},
	{"killed twice", 2, nil, single(writes(80), killed, started, killed), nil},
	{"killed with snapshots", 6, frequentSnapshots, single(writes(150), snapshotSaved, killed), []string{"snap"}},
	{"stopped with snapshots", 4, frequentSnapshots, single(writes(150), snapshotSaved, stopped), []string{"snap"}},
	{"stopped with snap/db", 2, []string{"--snap-db-on-stop"}, single(writes(100), stopped), []string{"db", "SNAP-DB"}},
	{"killed with two segments", 2, nil, single(writes(40), segmentFilled, writes(40), killed), []string{"older wal"}},
	{"stopped with three segments and snapshots", 1, frequentSnapshots,
		single(segmentFilled, segmentFilled, writes(60), snapshotSaved, stopped), []string{"older wal", "snap"}},
	{"restored", 2, nil, single(writes(100), restored), []string{"db", "snap"}},
	{"restored and killed", 2, nil, single(writes(60), restored, started, writes(60), killed), []string{"snap"}},
	{"killed follower", 4, nil, follower(false, killed), nil},
	{"stopped follower", 2, nil, follower(false, stopped), nil},
	{"killed follower that received a snapshot", 3, frequentSnapshots, follower(true, killed), []string{"snap"}},
	{"follower that was installing a snapshot", 2, bboltSnapshots, interruptedInstall, []string{"snap.db"}},
}

func prepareBase(t *testing.T, r recipe) *base {
	b := &base{recipe: r, history: newHistory()}
	r.prepare(t, b)
	b.tail = readTail(t, b.image)
	for _, kind := range r.has {
		if len(b.image.filesByKind()[kind]) == 0 {
			t.Fatalf("there is no file of kind %q among %v", kind, b.image.names())
		}
	}
	return b
}

// step is one event in the life of the member whose directory becomes the base.
type step func(*testing.T, *base, *member)

func writes(n int) step {
	return func(t *testing.T, b *base, m *member) { b.write(t, m, n) }
}

func segmentFilled(t *testing.T, b *base, m *member) { b.fillSegment(t, m) }

func started(_ *testing.T, _ *base, m *member) { start(m) }

func killed(t *testing.T, b *base, m *member) {
	b.verify(t, m)
	m.kill()
}

func stopped(t *testing.T, b *base, m *member) {
	b.verify(t, m)
	m.stop()
	b.flushed = b.writes()
}

func snapshotSaved(t *testing.T, _ *base, m *member) {
	peers.Eventually(t, func() string {
		if found, _ := filepath.Glob(filepath.Join(m.dataDir(), "member/snap/*.snap")); len(found) == 0 {
			return m.name + " has saved no snapshot"
		}
		return ""
	})
}

// restored replaces the directory with the result of `kvorumutl snapshot restore`.
func restored(t *testing.T, b *base, m *member) {
	stream, err := pb.NewMaintenanceClient(m.conn).Snapshot(peers.WithTimeout(t), &pb.SnapshotRequest{})
	peers.Must(t, err)
	var backup []byte
	for {
		chunk, err := stream.Recv()
		if err == io.EOF {
			break
		}
		peers.Must(t, err)
		backup = append(backup, chunk.Blob...)
	}
	peers.Must(t, os.WriteFile(filepath.Join(m.workDir, "backup.db"), backup, 0o600))
	stopped(t, b, m)
	peers.Must(t, os.RemoveAll(m.dataDir()))
	args := append([]string{"snapshot", "restore", "backup.db"}, identityFlags(m.name, b.cluster)...)
	if out, code := kvorumutl(t, m.workDir, args...); code != 0 {
		t.Fatalf("the restore failed:\n%s", out)
	}
}

// single prepares the directory of a single-member cluster.
func single(steps ...step) func(*testing.T, *base) {
	return func(t *testing.T, b *base) {
		b.member, b.cluster = "m1", []string{"m1"}
		m := newMember(t, newWorkDir(t), b.member, b.cluster, b.flags...)
		start(m)
		for _, step := range steps {
			step(t, b, m)
		}
		b.image = readImage(t, m.dataDir())
	}
}

// startThree starts a cluster of three members, sends a few writes and returns the leader first.
func startThree(t *testing.T, b *base) (leader, second, third *member) {
	b.cluster = []string{"m1", "m2", "m3"}
	dir := newWorkDir(t)
	var members []*member
	for _, name := range b.cluster {
		members = append(members, newMember(t, dir, name, b.cluster, b.flags...))
	}
	start(members...)
	i := slices.IndexFunc(members, func(m *member) bool {
		status, err := pb.NewMaintenanceClient(m.conn).Status(peers.WithTimeout(t), &pb.StatusRequest{})
		peers.Must(t, err)
		return status.Leader == status.Header.MemberId
	})
	if i < 0 {
		t.Fatal("the cluster has no leader")
	}
	b.write(t, members[i], 10)
	for _, m := range members {
		b.verify(t, m)
	}
	return members[i], members[(i+1)%3], members[(i+2)%3]
}

// follower prepares the directory of a follower. Its partner in the trials is a member that missed
// the last 100 writes, so the follower has the only copy of them and replication cannot hide a loss.
func follower(receivesSnapshot bool, end step) func(*testing.T, *base) {
	return func(t *testing.T, b *base) {
		leader, m, lagging := startThree(t, b)
		if receivesSnapshot {
			m.stop()
			b.write(t, leader, 100)
			snapshotSaved(t, b, leader)
			start(m)
			b.verify(t, m)
		}
		stopped(t, b, lagging)
		b.write(t, leader, 100)
		end(t, b, m)
		leader.kill()
		b.member, b.image = m.name, readImage(t, m.dataDir())
		b.partner, b.partnerImage = lagging.name, readImage(t, lagging.dataDir())
	}
}

// interruptedInstall prepares the directory of a follower that has received a snapshot and exited
// just before it switched to the new backend. Its partner has all writes.
func interruptedInstall(t *testing.T, b *base) {
	leader, m, other := startThree(t, b)
	m.stop()
	b.write(t, leader, 100)
	snapshotSaved(t, b, leader)
	// The switch writes STORE.tmp, and fails if that is a directory.
	obstacle := filepath.Join(m.dataDir(), "member/STORE.tmp")
	peers.Must(t, os.MkdirAll(filepath.Join(obstacle, "obstacle"), 0o700))
	m.launch()
	if m.waitReady() {
		t.Fatal("the follower caught up although it cannot install a snapshot")
	}
	peers.Must(t, os.RemoveAll(obstacle))
	stopped(t, b, other)
	leader.kill()
	b.member, b.image = m.name, readImage(t, m.dataDir())
	b.partner, b.partnerImage = other.name, readImage(t, other.dataDir())
}
