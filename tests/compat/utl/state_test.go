package utl

import (
	"bytes"
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/protobuf/proto"

	"kvorum/tests/compat/accidents/volumes"
	"kvorum/tests/compat/peers"
)

func TestMain(m *testing.M) {
	os.Exit(volumes.Run(filepath.Join(peers.SourceRoot(), "build", "volumes"), func() int {
		peers.RunTests(m.Run) // It exits.
		return 0
	}))
}

// must(call())(t) fails the test if the call does.
func must[T any](_ T, err error) func(testing.TB) {
	return func(t testing.TB) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
}

// fill makes leases, rows larger than a page, a compaction and, where they are served, users.
func fill(t testing.TB, s *peers.Server, users bool) {
	t.Helper()
	c, ctx := s.Client(t), peers.WithTimeout(t)
	must(pb.NewLeaseClient(c.ActiveConnection()).LeaseGrant(ctx, &pb.LeaseGrantRequest{ID: 7, TTL: 6000}))(t)
	for i := range 300 {
		value := strings.Repeat("v", i*i%9000)
		must(c.Put(ctx, fmt.Sprintf("key%d", i%200), value, clientv3.WithLease(clientv3.LeaseID(7*(i%2)))))(t)
	}
	must(c.Put(ctx, "large", strings.Repeat("L", 1<<20)))(t)
	must(c.Delete(ctx, "key1", clientv3.WithRange("key12")))(t)
	must(c.Compact(ctx, 250, clientv3.WithCompactPhysical()))(t)
	must(c.Put(ctx, "after", "the compaction"))(t)
	if users {
		fillUsers(t, s)
	}
}

func fillUsers(t testing.TB, s *peers.Server) {
	t.Helper()
	c, ctx := s.Client(t), peers.WithTimeout(t)
	must(c.RoleAdd(ctx, "reader"))(t)
	must(c.RoleGrantPermission(ctx, "reader", "a", "b", clientv3.PermissionType(clientv3.PermRead)))(t)
	must(c.UserAddWithOptions(ctx, "user", "", &clientv3.UserAddOptions{NoPassword: true}))(t)
	must(c.UserGrantRole(ctx, "user", "reader"))(t)
}

// state is what a client reads.
func state(t testing.TB, s *peers.Server) []proto.Message {
	t.Helper()
	c, ctx := s.Client(t).ActiveConnection(), peers.WithTimeout(t)
	keys, err := pb.NewKVClient(c).Range(ctx, &pb.RangeRequest{Key: []byte{0}, RangeEnd: []byte{0}})
	must(keys, err)(t)
	hash, err := pb.NewMaintenanceClient(c).HashKV(ctx, &pb.HashKVRequest{})
	must(hash, err)(t)
	lease, err := pb.NewLeaseClient(c).LeaseTimeToLive(ctx, &pb.LeaseTimeToLiveRequest{ID: 7, Keys: true})
	must(lease, err)(t)
	keys.Header, hash.Header, lease.Header, lease.TTL = nil, nil, nil, 0
	slices.SortFunc(lease.Keys, bytes.Compare)
	leases, err := pb.NewLeaseClient(c).LeaseLeases(ctx, &pb.LeaseLeasesRequest{})
	must(leases, err)(t)
	alarms, err := pb.NewMaintenanceClient(c).Alarm(ctx, &pb.AlarmRequest{Action: pb.AlarmRequest_GET})
	must(alarms, err)(t)
	slices.SortFunc(leases.Leases, func(a, b *pb.LeaseStatus) int { return cmp.Compare(a.ID, b.ID) })
	slices.SortFunc(alarms.Alarms, func(a, b *pb.AlarmMember) int { return cmp.Compare(a.MemberID, b.MemberID) })
	leases.Header, alarms.Header = nil, nil
	hash.HashRevision = 0 // which 3.4 does not tell
	return []proto.Message{keys, hash, lease, leases, alarms}
}

func sameState(t testing.TB, before, after []proto.Message) {
	t.Helper()
	for i := range before {
		if !proto.Equal(before[i], after[i]) {
			t.Errorf("differs: %.1000s\nbefore: %.1000s", after[i], before[i])
		}
	}
}

// save has etcdctl save a snapshot.
func save(t testing.TB, s *peers.Server) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "saved.db")
	cmd := exec.Command(peers.Tool(t, "etcdctl"), "--endpoints="+s.Addr, "snapshot", "save", path)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("snapshot save of %s: %v\n%s", s.Name, err, out)
	}
	return path
}

const memberFlags = "--name=m1 --initial-cluster=m1=http://127.0.0.1:20380 " +
	"--initial-advertise-peer-urls=http://127.0.0.1:20380 --initial-cluster-token=compat"

// restoreAs puts what the file holds in the place of a stopped server's directory.
func restoreAs(t testing.TB, u tool, s *peers.Server, saved string, flags ...string) {
	t.Helper()
	s.Stop()
	if err := os.RemoveAll(s.DataDir); err != nil {
		t.Fatal(err)
	}
	u.must(t, "/", append(append([]string{"snapshot", "restore", saved, "--data-dir=" + s.DataDir},
		strings.Fields(memberFlags)...), flags...)...)
}

// authRows are the rows of a saved snapshot that say who may do what.
func authRows(t testing.TB, saved string) rows {
	t.Helper()
	all, some := readDatabase(t, saved), rows{}
	for _, bucket := range []string{"auth", "authUsers", "authRoles", "alarm", "lease", "key"} {
		some[bucket] = all[bucket]
	}
	return some
}
