// Package locks tests the Lock and Election services where kvorum guarantees more than etcd: waiters
// keep their position, fail when their key is gone, and clean up on every exit path.
package locks

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3election/v3electionpb"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3lock/v3lockpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"

	"kvorum/tests/compat/peers"
)

func TestMain(m *testing.M) { peers.RunTests(m.Run) }

// All tests contend for this name, so the key of lease 2 is "q/2".
const name = "q"

// client calls one member without retries and without renewing its token.
type client struct {
	pb.KVClient
	pb.LeaseClient
	pb.AuthClient
	v3lockpb.LockClient
	v3electionpb.ElectionClient
	t      *testing.T
	server *peers.Server
	token  string
}

func connect(t *testing.T, s *peers.Server) client {
	t.Helper()
	conn, err := grpc.NewClient("passthrough:///"+s.Addr,
		grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithDefaultCallOptions(grpc.WaitForReady(true)))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	return client{
		KVClient: pb.NewKVClient(conn), LeaseClient: pb.NewLeaseClient(conn), AuthClient: pb.NewAuthClient(conn),
		LockClient: v3lockpb.NewLockClient(conn), ElectionClient: v3electionpb.NewElectionClient(conn),
		t: t, server: s,
	}
}

// startMember starts a single member with the leases 1 to 3.
func startMember(t *testing.T, flags ...string) client {
	t.Helper()
	c := connect(t, peers.StartKvorum(t, flags...))
	c.grant(3)
	return c
}

func (c client) ctx() context.Context { return c.withToken(peers.WithTimeout(c.t)) }

// longCtx is for an RPC that stays open while the test restarts members and waits for elections.
func (c client) longCtx() (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithTimeout(context.Background(), 4*peers.WaitTimeout)
	c.t.Cleanup(cancel)
	return c.withToken(ctx), cancel
}

func (c client) withToken(ctx context.Context) context.Context {
	if c.token == "" {
		return ctx
	}
	return metadata.AppendToOutgoingContext(ctx, "token", c.token)
}

func (c client) must(_ any, err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

// grant grants the leases 1 to count.
func (c client) grant(count int64) {
	c.t.Helper()
	for id := range count {
		c.must(c.LeaseGrant(c.ctx(), &pb.LeaseGrantRequest{ID: id + 1, TTL: 600}))
	}
}

func (c client) revoke(lease int64) {
	c.t.Helper()
	c.must(c.LeaseRevoke(c.ctx(), &pb.LeaseRevokeRequest{ID: lease}))
}

// queue returns the keys of the contenders in the order of their creation.
func (c client) queue(serializable bool) []string {
	c.t.Helper()
	r, err := c.Range(c.ctx(), &pb.RangeRequest{
		Key: []byte(name + "/"), RangeEnd: []byte(name + "0"), Serializable: serializable,
		SortTarget: pb.RangeRequest_CREATE, SortOrder: pb.RangeRequest_ASCEND,
	})
	c.must(r, err)
	var keys []string
	for _, kv := range r.Kvs {
		keys = append(keys, string(kv.Key))
	}
	return keys
}

func (c client) expectQueue(want ...string) {
	c.t.Helper()
	if got := c.queue(false); !slices.Equal(got, want) {
		c.t.Fatalf("the queue is %q, want %q", got, want)
	}
}

// awaitQueue waits until the member's own store has these contenders.
func (c client) awaitQueue(want ...string) {
	c.t.Helper()
	peers.Eventually(c.t, func() string {
		if got := c.queue(true); !slices.Equal(got, want) {
			return fmt.Sprintf("the queue is %q, want %q", got, want)
		}
		return ""
	})
}

func (c client) metric(prefix, label string) float64 {
	c.t.Helper()
	return c.server.Metrics(c.t).Sum(prefix, label)
}

func (c client) awaitMetric(prefix, label string, want float64) {
	c.t.Helper()
	peers.Eventually(c.t, func() string {
		if got := c.metric(prefix, label); got != want {
			return fmt.Sprintf("%s %s is %v, want %v", prefix, label, got, want)
		}
		return ""
	})
}

// awaitHandled waits until the member has finished count RPCs of the method, including their cleanup.
func (c client) awaitHandled(m method, count float64) {
	c.t.Helper()
	c.awaitMetric("grpc_server_handled_total", fmt.Sprintf("grpc_method=%q", m), count)
}

// awaitWaiting waits until count waiters or observers of the member are blocked on their watches.
func (c client) awaitWaiting(count float64) {
	c.t.Helper()
	c.awaitMetric("etcd_debugging_mvcc_watch_stream_total", "", count)
}

// method is one of the two RPCs that wait for their turn.
type method string

const (
	lock     method = "Lock"
	campaign method = "Campaign"
)

func forBothMethods(t *testing.T, test func(*testing.T, method)) {
	t.Parallel()
	for _, m := range []method{lock, campaign} {
		t.Run(string(m), func(t *testing.T) {
			t.Parallel()
			test(t, m)
		})
	}
}

func (c client) acquire(ctx context.Context, m method, lease int64) (err error) {
	if m == lock {
		_, err = c.Lock(ctx, &v3lockpb.LockRequest{Name: []byte(name), Lease: lease})
	} else {
		_, err = c.Campaign(ctx, &v3electionpb.CampaignRequest{Name: []byte(name), Lease: lease, Value: []byte("v")})
	}
	return err
}

// waiter is a Lock or Campaign RPC in progress.
type waiter struct {
	t      *testing.T
	cancel context.CancelFunc
	result chan error
}

func (c client) start(m method, lease int64) waiter {
	ctx, cancel := c.longCtx()
	w := waiter{c.t, cancel, make(chan error, 1)}
	go func() { w.result <- c.acquire(ctx, m, lease) }()
	return w
}

// hold acquires with lease 1.
func (c client) hold(m method) {
	c.t.Helper()
	c.start(m, 1).expectSuccess()
}

// enqueue starts an RPC and returns when it waits.
func (c client) enqueue(m method, lease int64) waiter {
	c.t.Helper()
	before := c.metric("etcd_debugging_mvcc_watch_stream_total", "")
	w := c.start(m, lease)
	c.awaitWaiting(before + 1)
	return w
}

func (w waiter) expectSuccess() {
	w.t.Helper()
	if err := <-w.result; err != nil {
		w.t.Fatalf("the waiter failed: %v", err)
	}
}

func (w waiter) expectError(text string) {
	w.t.Helper()
	expectError(w.t, <-w.result, text)
}

func expectError(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Fatalf("got the error %v, want %q", err, text)
	}
}
