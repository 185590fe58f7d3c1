package accidents

import (
	"context"
	"crypto/rand"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3lock/v3lockpb"
	"google.golang.org/grpc"
)

// clientKind is a program that uses etcd's Go client in one way.
type clientKind struct {
	name string
	// hasPassword is true if the client logs in, which it does again for each stream. The others
	// have a token, and behave like clients of a cluster without authentication.
	hasPassword bool
	// callers is the number of goroutines that send each request at the same time. 0 means 1.
	callers int
	// start sets the cell's request, and returns when its streams are established.
	start func(*matrixTrial, *cell)
}

var clientKinds = []clientKind{
	unary("put", putOwnKey),
	concurrent(unary("concurrent puts", putOwnKey)),
	concurrent(unary("concurrent deletes", func(ctx context.Context, c *cell) (any, error) {
		return c.client.Delete(ctx, c.prefix+rand.Text())
	})),
	unary("txn", func(ctx context.Context, c *cell) (any, error) {
		put := clientv3.OpPut(c.prefix, "value")
		return c.client.Txn(ctx).If(clientv3.Compare(clientv3.Version(c.prefix), ">", 0)).Then(put).Else(put).Commit()
	}),
	unary("delete", func(ctx context.Context, c *cell) (any, error) { return c.client.Delete(ctx, c.prefix) }),
	unary("linearizable read", func(ctx context.Context, c *cell) (any, error) { return c.client.Get(ctx, feedKey) }),
	unary("serializable read", func(ctx context.Context, c *cell) (any, error) {
		return c.client.Get(ctx, feedKey, clientv3.WithSerializable())
	}),
	unary("lease grant", func(ctx context.Context, c *cell) (any, error) { return c.client.Grant(ctx, longTTL) }),
	withLease("keepalive", func(ctx context.Context, c *cell, lease clientv3.LeaseID) (any, error) {
		return c.client.KeepAliveOnce(ctx, lease)
	}),
	withLease("lock and unlock", lockAndUnlock),
	unary("member list", func(ctx context.Context, c *cell) (any, error) { return c.client.MemberList(ctx) }),
	unary("status", func(ctx context.Context, c *cell) (any, error) {
		// The client's own method would dial one endpoint for each request.
		maintenance := clientv3.RetryMaintenanceClient(c.client, c.client.ActiveConnection())
		return maintenance.Status(ctx, &pb.StatusRequest{}, waitForReady)
	}),
	unary("login", func(ctx context.Context, c *cell) (any, error) {
		return c.client.Authenticate(ctx, rootUser, rootPassword)
	}),
	{name: "watch", start: watcher(false)},
	{name: "watch with require-leader", start: watcher(true)},
	{name: "watch with password", start: watcher(false), hasPassword: true},
	{name: "many connections", start: startCrowd},
	{name: "observe", start: startObserver},
	{name: "lock holder", start: holder(lockMutex)},
	{name: "elected leader", start: holder(winElection)},
	{name: "waiting lock", start: waiter(lockByRPC)},
	{name: "waiting campaign", start: waiter(campaignByRPC)},
}

// longTTL is the TTL in seconds of a lease that outlasts the trial.
const longTTL = 3600

// waitForReady gives a generated stub the default of etcd's client.
var waitForReady = grpc.WaitForReady(true)

func unary(name string, send func(context.Context, *cell) (any, error)) clientKind {
	return clientKind{name: name, start: func(_ *matrixTrial, c *cell) {
		c.request = func(ctx context.Context) error {
			_, err := send(ctx, c)
			return err
		}
	}}
}

func putOwnKey(ctx context.Context, c *cell) (any, error) {
	return c.client.Put(ctx, c.prefix, "value")
}

// concurrent makes callers share the client's round robin, so a retry may return to the same member.
func concurrent(kind clientKind) clientKind {
	kind.callers = 16
	return kind
}

const crowdSize = 32

// startCrowd adds clients that each keep a watch open, and with it their connection. The cell counts
// their connections, and its own client reads.
func startCrowd(mt *matrixTrial, c *cell) {
	for range crowdSize {
		client := mt.connect(c.config)
		select {
		case <-client.Watch(mt.ctx, c.prefix, clientv3.WithCreatedNotify()):
		case <-time.After(*settleTimeout):
			mt.Fatalf("a watch of %s was not created", c.name())
		}
		if c.route == allEndpoints {
			client.SetEndpoints(clientURLs(mt.members)...)
		}
	}
	c.request = func(ctx context.Context) error {
		_, err := c.client.Get(ctx, feedKey, clientv3.WithSerializable())
		return err
	}
}

func withLease(name string, send func(context.Context, *cell, clientv3.LeaseID) (any, error)) clientKind {
	return clientKind{name: name, start: func(mt *matrixTrial, c *cell) {
		lease := mt.grant(longTTL)
		unary(name, func(ctx context.Context, c *cell) (any, error) { return send(ctx, c, lease) }).start(mt, c)
	}}
}

func (mt *matrixTrial) grant(ttl int64) (lease clientv3.LeaseID) {
	mt.Helper()
	mt.insist("a lease", func(ctx context.Context) error {
		granted, err := mt.referee.Grant(ctx, ttl)
		if err == nil {
			lease = granted.ID
		}
		return err
	})
	return lease
}

// lockAndUnlock takes a new lock each time, so that a failed request does not block the later ones.
func lockAndUnlock(ctx context.Context, c *cell, lease clientv3.LeaseID) (any, error) {
	key, err := lockByRPC(ctx, c.client, c.prefix+rand.Text(), lease)
	if err != nil {
		return nil, err
	}
	locks := v3lockpb.NewLockClient(c.client.ActiveConnection())
	return locks.Unlock(ctx, &v3lockpb.UnlockRequest{Key: []byte(key)}, waitForReady)
}
