package utl

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"kvorum/tests/compat/peers"
)

// summary identifies the state of a server or of a bbolt file. The tags are those of `etcdutl hashkv`.
type summary struct {
	Hash            uint32 `json:"hash"`
	Revision        int64  `json:"hashRevision"`
	CompactRevision int64  `json:"compactRevision"`
	AuthRevision    uint64
	Leases          string
	Users, Roles    string
}

func summaryOfServer(ctx context.Context, c *clientv3.Client) (summary, error) {
	// The first read is linearizable, so the others follow the replay of the WAL.
	_, getErr := c.Get(ctx, "any")
	hash, hashErr := pb.NewMaintenanceClient(c.ActiveConnection()).HashKV(ctx, &pb.HashKVRequest{})
	auth, authErr := c.AuthStatus(ctx)
	leases, leasesErr := c.Leases(ctx)
	users, usersErr := c.UserList(ctx)
	roles, rolesErr := c.RoleList(ctx)
	if err := errors.Join(getErr, hashErr, authErr, leasesErr, usersErr, rolesErr); err != nil {
		return summary{}, err
	}
	var ids []uint64
	for _, lease := range leases.Leases {
		ids = append(ids, uint64(lease.ID))
	}
	slices.Sort(ids)
	return summary{hash.Hash, hash.Header.Revision, hash.CompactRevision, auth.AuthRevision,
		fmt.Sprint(ids), fmt.Sprint(users.Users), fmt.Sprint(roles.Roles)}, nil
}

// summaryOfFile also runs bbolt's checker and `etcdutl snapshot status`. The file must not be changing.
func summaryOfFile(t testing.TB, path string) (s summary) {
	t.Helper()
	all := readDatabase(t, path)
	scratch := filepath.Join(t.TempDir(), "db") // etcdutl writes to the file that it hashes.
	copyTo(t, scratch, path)
	original(t).must(t, "/", "snapshot", "status", scratch)
	must(0, json.Unmarshal([]byte(original(t).must(t, "/", "hashkv", scratch, "-w", "json").Stdout), &s))(t)
	names := func(bucket string) []string { return slices.Sorted(maps.Keys(all[bucket])) }
	var ids []uint64
	for _, id := range names("lease") {
		ids = append(ids, binary.BigEndian.Uint64([]byte(id)))
	}
	s.AuthRevision = binary.BigEndian.Uint64([]byte(all["auth"]["authRevision"]))
	s.Leases, s.Users, s.Roles = fmt.Sprint(ids), fmt.Sprint(names("authUsers")), fmt.Sprint(names("authRoles"))
	return s
}

// randomWriter is a server's only writer, and records the state after each of its writes.
type randomWriter struct {
	t      testing.TB
	client *clientv3.Client
	random *rand.Rand

	mu     sync.Mutex
	states []summary
}

// The lease IDs start at 1. Half of them exist, which fills several leaves of the bucket.
const randomLeases = 600

func newRandomWriter(t testing.TB, s *peers.Server) *randomWriter {
	w := &randomWriter{t: t, client: s.Client(t), random: seededRandom(t)}
	for id := int64(1); id <= randomLeases; id += 2 {
		must(0, w.grant(peers.WithTimeout(t), id))(t)
	}
	w.recordNow()
	return w
}

func (w *randomWriter) grant(ctx context.Context, id int64) error {
	_, err := pb.NewLeaseClient(w.client.ActiveConnection()).LeaseGrant(ctx, &pb.LeaseGrantRequest{ID: id, TTL: 6000})
	return rpctypes.Error(err)
}

func (w *randomWriter) record(ctx context.Context) error {
	state, err := summaryOfServer(ctx, w.client)
	if err == nil {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.states = append(w.states, state)
	}
	return err
}

func (w *randomWriter) recordNow() summary {
	w.t.Helper()
	must(0, w.record(peers.WithTimeout(w.t)))(w.t)
	return w.last()
}

func (w *randomWriter) last() summary {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.states[len(w.states)-1]
}

// start writes until `stop` is called or the context is canceled. The last write is then not recorded only if the
// context was canceled.
func (w *randomWriter) start(ctx context.Context) (stop func()) {
	var stopping atomic.Bool
	var running sync.WaitGroup
	running.Go(func() {
		pace := time.NewTicker(25 * time.Millisecond)
		defer pace.Stop()
		for ; !stopping.Load() && ctx.Err() == nil; <-pace.C {
			if err := errors.Join(w.write(ctx), w.record(ctx)); err != nil && ctx.Err() == nil {
				w.t.Errorf("a random write failed: %v", err)
				return
			}
		}
	})
	stop = func() {
		stopping.Store(true)
		running.Wait()
	}
	w.t.Cleanup(stop)
	return stop
}

// write sends one random request. It returns nil also if the request conflicts with the state.
func (w *randomWriter) write(ctx context.Context) (err error) {
	c, random := w.client, w.random
	key, name := fmt.Sprintf("key%03d", random.IntN(200)), fmt.Sprint("name", random.IntN(8))
	lease := 1 + random.Int64N(randomLeases)
	switch n := random.IntN(100); {
	case n < 45:
		_, err = c.Put(ctx, key, randomText(random, random.IntN(9000)))
	case n < 47:
		_, err = c.Txn(ctx).Then(clientv3.OpPut(key, randomText(random, 100_000)), clientv3.OpPut(name, "")).Commit()
	case n < 57:
		_, err = c.Put(ctx, key, "leased", clientv3.WithLease(clientv3.LeaseID(1+lease%10)))
	case n < 67:
		_, err = c.Delete(ctx, key)
	case n < 69:
		_, err = c.Delete(ctx, key[:len(key)-1], clientv3.WithPrefix())
	case n < 76:
		err = w.grant(ctx, lease)
	case n < 83:
		_, err = c.Revoke(ctx, clientv3.LeaseID(lease))
	case n < 85:
		err = w.grant(ctx, 1+lease%10)
	case n < 86:
		_, err = c.Revoke(ctx, clientv3.LeaseID(1+lease%10))
	case n < 89:
		_, err = c.UserAddWithOptions(ctx, name, "", &clientv3.UserAddOptions{NoPassword: true})
	case n < 91:
		_, err = c.UserDelete(ctx, name)
	case n < 94:
		_, err = c.RoleAdd(ctx, name)
	case n < 96:
		_, err = c.RoleDelete(ctx, name)
	case n < 98:
		_, err = c.UserGrantRole(ctx, name, name)
	default: // This removes tombstones that the file may not have received yet.
		_, err = c.Compact(ctx, max(1, w.last().Revision-random.Int64N(3)))
	}
	conflicts := []error{rpctypes.ErrLeaseNotFound, rpctypes.ErrLeaseExist, rpctypes.ErrUserAlreadyExist,
		rpctypes.ErrUserNotFound, rpctypes.ErrRoleAlreadyExist, rpctypes.ErrRoleNotFound, rpctypes.ErrCompacted}
	if slices.Contains(conflicts, err) {
		return nil
	}
	return err
}

// randomText is incompressible.
func randomText(random *rand.Rand, length int) string {
	var text []byte
	for len(text) < length {
		text = binary.BigEndian.AppendUint64(text, random.Uint64())
	}
	return string(text[:length])
}

// expectRecorded fails the test unless the file has a state that the server had. The writer must have stopped.
func (w *randomWriter) expectRecorded(path string) summary {
	w.t.Helper()
	got := summaryOfFile(w.t, path)
	if !slices.Contains(w.states, got) {
		for _, state := range w.states {
			if state.Revision == got.Revision {
				w.t.Logf("the member had %+v", state)
			}
		}
		w.t.Fatalf("the member never had the state of %s: %+v", path, got)
	}
	return got
}
