package healing

// These helpers record the states of a cluster under load, and compare restores with them.

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"go.etcd.io/etcd/api/v3/authpb"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"kvorum/tests/compat/peers"
)

// state is the state of a cluster right after the write that created a revision.
type state struct {
	Revision, CompactRevision int64
	Hash                      uint32
	AuthEnabled               bool
	AuthRevision              uint64
	Users, Roles, Leases      []string
}

// stateAt returns the hash of a revision, with the member's current users, roles and leases.
func (m *member) stateAt(revision int64) state {
	t := m.t
	t.Helper()
	auth := retry(t, m.AuthStatus, &pb.AuthStatusRequest{}) // Waits until the member is current.
	hash := retry(t, m.HashKV, &pb.HashKVRequest{Revision: revision})
	s := state{
		Revision: hash.HashRevision, CompactRevision: hash.CompactRevision, Hash: hash.Hash,
		AuthEnabled: auth.Enabled, AuthRevision: auth.AuthRevision,
	}
	for _, name := range retry(t, m.UserList, &pb.AuthUserListRequest{}).Users {
		s.Users = append(s.Users, fmt.Sprint(name, retry(t, m.UserGet, &pb.AuthUserGetRequest{Name: name}).Roles))
	}
	for _, name := range retry(t, m.RoleList, &pb.AuthRoleListRequest{}).Roles {
		s.Roles = append(s.Roles, fmt.Sprint(name, retry(t, m.RoleGet, &pb.AuthRoleGetRequest{Role: name}).Perm))
	}
	for _, entry := range retry(t, m.LeaseLeases, &pb.LeaseLeasesRequest{}).Leases {
		lease := retry(t, m.LeaseTimeToLive, &pb.LeaseTimeToLiveRequest{ID: entry.ID, Keys: true})
		slices.SortFunc(lease.Keys, slices.Compare)
		s.Leases = append(s.Leases, fmt.Sprintf("%d: %d s, %q", lease.ID, lease.GrantedTTL, lease.Keys))
	}
	slices.Sort(s.Leases)
	return s
}

// history changes the users, leases and compaction revision of a cluster in steps. Only keys without
// a lease change between two steps, so the whole state at each of those revisions is known.
type history struct {
	cluster *cluster
	load    *load
	steps   int64
	states  []state
}

func userOfStep(step int64) string { return fmt.Sprint("user", step) }

func passwordOf(user string) string { return "password of " + user }

// step makes one set of changes, and records the states at three of the revisions that follow.
func (h *history) step() {
	t := h.cluster.t
	t.Helper()
	m, _ := h.cluster.leader()
	h.steps++
	name, lease := userOfStep(h.steps), h.steps
	const exists = "already exists"
	change(t, m.LeaseGrant, &pb.LeaseGrantRequest{ID: lease, TTL: 3600 + lease}, exists)
	change(t, m.UserAdd, &pb.AuthUserAddRequest{Name: name, Password: passwordOf(name)}, exists)
	change(t, m.RoleAdd, &pb.AuthRoleAddRequest{Name: name}, exists)
	retry(t, m.RoleGrantPermission, &pb.AuthRoleGrantPermissionRequest{
		Name: name, Perm: &authpb.Permission{PermType: authpb.Permission_READWRITE, Key: []byte(name)},
	})
	retry(t, m.UserGrantRole, &pb.AuthUserGrantRoleRequest{User: name, Role: name})
	// A replay has no login tokens, but must allow the first write and deny the second.
	retry(t, m.putAs(name), &pb.PutRequest{Key: []byte(name), Lease: lease})
	change(t, m.putAs(name), &pb.PutRequest{Key: []byte("forbidden")}, "permission denied")
	if old := h.steps - 2; old > 0 {
		change(t, m.LeaseRevoke, &pb.LeaseRevokeRequest{ID: old}, "not found")
		change(t, m.UserDelete, &pb.AuthUserDeleteRequest{Name: userOfStep(old)}, "not found")
		change(t, m.RoleDelete, &pb.AuthRoleDeleteRequest{Role: userOfStep(old)}, "not found")
	}
	if h.steps%2 == 0 {
		change(t, m.Compact, &pb.CompactionRequest{Revision: m.header().Revision - 5, Physical: true}, "compacted")
	}

	overwrite := &pb.PutRequest{Key: []byte("step"), Value: []byte(name)}
	first := retry(t, m.Put, overwrite).Header.Revision
	h.load.awaitProgress()
	last := retry(t, m.Put, overwrite).Header.Revision
	for _, revision := range []int64{first, first + rand.Int64N(last-first), last} {
		h.states = append(h.states, m.stateAt(revision))
	}
}

// putAs returns a Put RPC that logs in as the user first.
func (m *member) putAs(user string) func(context.Context, *pb.PutRequest, ...grpc.CallOption) (*pb.PutResponse, error) {
	return func(ctx context.Context, request *pb.PutRequest, _ ...grpc.CallOption) (*pb.PutResponse, error) {
		login, err := m.Authenticate(ctx, &pb.AuthenticateRequest{Name: user, Password: passwordOf(user)})
		if err != nil {
			return nil, err
		}
		return m.Put(metadata.AppendToOutgoingContext(ctx, "token", login.Token), request)
	}
}

// expireLease writes a key with a short lease, and waits until the leader has revoked the lease.
func (m *member) expireLease() {
	m.t.Helper()
	const id = 1 << 20
	change(m.t, m.LeaseGrant, &pb.LeaseGrantRequest{ID: id, TTL: 1}, "already exists")
	change(m.t, m.Put, &pb.PutRequest{Key: []byte("expires"), Lease: id}, "not found")
	peers.Eventually(m.t, func() string {
		if retry(m.t, m.Range, &pb.RangeRequest{Key: []byte("expires")}).Count > 0 {
			return "the lease has not expired"
		}
		return ""
	})
}

func runTool(t *testing.T, program string, args ...string) []byte {
	t.Helper()
	var stderr strings.Builder
	cmd := exec.Command(program, args...)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s %q: %v\n%s", filepath.Base(program), args, err, stderr.String())
	}
	return out
}

// restoreSnapshot restores a backup that has one timeline, and returns the file and its revision.
func restoreSnapshot(t *testing.T, url string, flags ...string) (file string, revision int64) {
	t.Helper()
	file = filepath.Join(t.TempDir(), "snapshot.db")
	args := append([]string{"backup", "restore", url, "--output", file, "-w", "json"}, flags...)
	var restored struct{ Revision int64 }
	peers.Must(t, json.Unmarshal(runTool(t, peers.Kvorumutl(t), args...), &restored))
	return file, restored.Revision
}

// expectServed starts the program on a snapshot and compares its state. It returns the running member.
func expectServed(t *testing.T, program peers.Program, snapshot string, want state) *member {
	t.Helper()
	m := newClusterAt(t, mainCA(t).Site, []peers.Program{program}, "--client-cert-auth").members[0]
	tool := peers.Kvorumutl(t)
	if program == peers.EtcdProgram {
		tool = peers.Tool(t, "etcdutl")
	}
	runTool(t, tool, "snapshot", "restore", snapshot, "--data-dir", m.DataDir, "--name", m.Name,
		"--initial-advertise-peer-urls", m.PeerURL, initialCluster(m))
	m.Launch()
	if diff := cmp.Diff(want, m.stateAt(0)); diff != "" {
		t.Errorf("revision %d, after %s (-cluster +restored):\n%s", want.Revision, filepath.Base(tool), diff)
	}
	return m
}
