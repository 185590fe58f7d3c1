package differential

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	bolt "go.etcd.io/bbolt"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"kvorum/tests/compat/peers"
)

const divergenceMessage = "applied an entry that etcd applies differently; any etcd members now differ"

// mixedCluster is one cluster of different programs, with authentication enabled.
type mixedCluster struct {
	*peers.Cluster
	t       *testing.T
	members []*member
}

func startMixed(t *testing.T, programs ...peers.Program) *mixedCluster {
	t.Helper()
	return startMixedAt(t, func(int) peers.Site { return peers.Site{} }, programs...)
}

func startMixedAt(t *testing.T, site func(int) peers.Site, programs ...peers.Program) *mixedCluster {
	t.Helper()
	if peers.OriginalUnderTest(t) {
		t.Skip("etcd is under test")
	}
	c := &mixedCluster{Cluster: peers.StartClusterAt(t, site, programs, "--bcrypt-cost=4"), t: t}
	tokens := map[string]string{} // Logins are replicated, so every member accepts every token.
	for _, s := range c.Members {
		m := connect(t, s)
		m.tokens = tokens
		t.Cleanup(m.close)
		c.members = append(c.members, m)
	}
	first := c.members[0]
	c.must(first, addUser(root), grantRole(root, root))
	for _, user := range userNames {
		c.must(first, addUser(user))
	}
	c.must(first, authCall("AuthEnable", &pb.AuthEnableRequest{}))
	c.logIn()
	return c
}

func (c *mixedCluster) must(m *member, calls ...call) {
	c.t.Helper()
	for _, s := range calls {
		if a := perform(s, m); a.Error != "" {
			c.t.Fatalf("%v at %s: %s", s, m.Name, a.Error)
		}
	}
}

// eventually repeats a request until it succeeds, for example after an election.
func (c *mixedCluster) eventually(m *member, s call) (a answer) {
	c.t.Helper()
	peers.Eventually(c.t, func() string {
		if a = perform(s, m); a.Error != "" {
			return fmt.Sprintf("%v at %s: %s", s, m.Name, a.Error)
		}
		return ""
	})
	return a
}

// logIn gets new tokens, because a restarted member has lost the old ones.
func (c *mixedCluster) logIn() {
	c.t.Helper()
	clear(c.members[0].tokens)
	for _, user := range append([]string{root}, userNames...) {
		c.eventually(c.members[0], login(user))
	}
}

// restart kills a member, so that `program` has to replay its WAL.
func (c *mixedCluster) restart(m *member, program peers.Program) {
	c.t.Helper()
	m.Kill()
	c.Run(m.Server, program)
	m.Start()
	m.conn.ResetConnectBackoff()
	c.logIn()
}

func (c *mixedCluster) makeLeader(target *member) {
	c.t.Helper()
	status := call{method: "etcdserverpb.Maintenance/Status", request: &pb.StatusRequest{}}
	peers.Eventually(c.t, func() string {
		s := c.eventually(target, status).Messages[0].(*pb.StatusResponse)
		if s.Leader == s.Header.MemberId {
			return ""
		}
		for _, m := range c.members { // Only the leader accepts the request.
			perform(call{method: "etcdserverpb.Maintenance/MoveLeader",
				request: &pb.MoveLeaderRequest{TargetID: s.Header.MemberId}}, m)
		}
		return target.Name + " is not the leader"
	})
}

// state returns a member's revision, keys, users, roles and leases, one per line.
func (c *mixedCluster) state(m *member) []string {
	c.t.Helper()
	all := []byte{0}
	keys := c.eventually(m, callOf(&pb.RangeRequest{Key: all, RangeEnd: all})).Messages[0].(*pb.RangeResponse)
	lines := []string{fmt.Sprint("revision ", keys.Header.Revision)}
	for _, kv := range keys.Kvs {
		lines = append(lines, fmt.Sprintf("key %q %q created %d modified %d version %d lease %d",
			kv.Key, kv.Value, kv.CreateRevision, kv.ModRevision, kv.Version, kv.Lease))
	}
	db, err := bolt.Open(c.saveSnapshot(m), 0o600, &bolt.Options{ReadOnly: true})
	if err != nil {
		c.t.Fatal(err)
	}
	defer db.Close()
	if err := db.View(func(tx *bolt.Tx) error {
		for _, bucket := range []string{"auth", "authUsers", "authRoles", "lease"} {
			cursor := tx.Bucket([]byte(bucket)).Cursor()
			for k, v := cursor.First(); k != nil; k, v = cursor.Next() {
				lines = append(lines, fmt.Sprintf("%s %q %q", bucket, k, v))
			}
		}
		return nil
	}); err != nil {
		c.t.Fatal(err)
	}
	return lines
}

func (c *mixedCluster) saveSnapshot(m *member) string {
	c.t.Helper()
	stream, err := pb.NewMaintenanceClient(m.conn).Snapshot(peers.WithTimeout(c.t), &pb.SnapshotRequest{})
	var image []byte
	for err == nil {
		var chunk *pb.SnapshotResponse
		chunk, err = stream.Recv()
		image = append(image, chunk.GetBlob()...)
	}
	if err != io.EOF {
		c.t.Fatalf("snapshot of %s: %v", m.Name, err)
	}
	path := filepath.Join(filepath.Dir(m.DataDir), "snapshot.db")
	if err := os.WriteFile(path, image, 0o600); err != nil {
		c.t.Fatal(err)
	}
	return path
}

// difference describes how these members differ from the first of them, or returns "".
func (c *mixedCluster) difference(members ...*member) string {
	c.t.Helper()
	var text strings.Builder
	first := c.state(members[0])
	for _, m := range members[1:] {
		if diff := cmp.Diff(first, c.state(m)); diff != "" {
			fmt.Fprintf(&text, "- %s, + %s:\n%s", members[0].Name, m.Name, diff)
		}
	}
	return text.String()
}

func (c *mixedCluster) expectEqual(when string, members ...*member) {
	c.t.Helper()
	if c.difference(members...) == "" {
		return
	}
	// A request that timed out, or a lease expiry, can be applied between two reads.
	if diff := c.difference(members...); diff != "" {
		c.t.Fatalf("members differ %s\n%s", when, diff)
	}
}

func (c *mixedCluster) alarms() []*pb.AlarmMember {
	c.t.Helper()
	a := c.eventually(c.members[0], alarmCall(pb.AlarmRequest_GET, 0, pb.AlarmType_NONE))
	return a.Messages[0].(*pb.AlarmResponse).Alarms
}

func (c *mixedCluster) awaitReport(m *member) {
	c.t.Helper()
	peers.Eventually(c.t, func() string {
		if m.Logged(divergenceMessage) == 0 {
			return m.Name + " has not reported a divergent entry"
		}
		return ""
	})
}
