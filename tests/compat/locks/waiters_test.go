package locks

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3election/v3electionpb"
)

func TestWaiterFailsAsSoonAsItsKeyIsGone(t *testing.T) {
	forBothMethods(t, func(t *testing.T, m method) {
		c := startMember(t)
		c.hold(m)
		second, third := c.enqueue(m, 2), c.enqueue(m, 3)
		c.revoke(2)
		second.expectError("session is expired")
		c.expectQueue("q/1", "q/3")
		c.revoke(1)
		third.expectSuccess()
	})
}

func TestWaitersWithOneLeaseShareTheirKey(t *testing.T) {
	forBothMethods(t, func(t *testing.T, m method) {
		c := startMember(t)
		c.hold(m)
		abandoned, retry := c.enqueue(m, 2), c.enqueue(m, 2)
		first, last := c.enqueue(m, 3), c.enqueue(m, 3)
		abandoned.cancel()
		last.cancel()
		c.awaitHandled(m, 3)
		c.expectQueue("q/1", "q/2", "q/3")
		first.cancel()
		c.awaitHandled(m, 4)
		c.expectQueue("q/1", "q/2")
		c.revoke(1)
		retry.expectSuccess()
		c.expectQueue("q/2")
	})
}

func (c client) expectLeaseCount(want int) {
	c.t.Helper()
	leases, err := c.LeaseLeases(c.ctx(), &pb.LeaseLeasesRequest{})
	c.must(leases, err)
	if len(leases.Leases) != want {
		c.t.Fatalf("the leases are %v, want %d", leases.Leases, want)
	}
}

func TestFailedRequestRevokesTheLeaseThatItGranted(t *testing.T) {
	forBothMethods(t, func(t *testing.T, m method) {
		c := startMember(t)
		c.hold(m)
		c.enqueue(m, 0).cancel()
		c.awaitHandled(m, 2)
		c.expectQueue("q/1")
		c.expectLeaseCount(3)
		deposed := &v3electionpb.LeaderKey{Key: []byte("q/1"), Rev: 99}
		_, err := c.Proclaim(c.ctx(), &v3electionpb.ProclaimRequest{Leader: deposed})
		expectError(t, err, "election: not leader")
		c.expectLeaseCount(3)
	})
}

func TestProclaimAndResignRejectAnEmptyKey(t *testing.T) {
	t.Parallel()
	c := startMember(t)
	leader := &v3electionpb.LeaderKey{Name: []byte(name), Lease: 1}
	_, err := c.Proclaim(c.ctx(), &v3electionpb.ProclaimRequest{Leader: leader, Value: []byte("v")})
	expectError(t, err, "code = Unknown desc = etcdserver: key is not provided")
	_, err = c.Resign(c.ctx(), &v3electionpb.ResignRequest{Leader: leader})
	expectError(t, err, "code = Unknown desc = etcdserver: key is not provided")
}

// enqueueJSON is enqueue through the JSON gateway.
func (c client) enqueueJSON(m method, lease int64) waiter {
	c.t.Helper()
	path := map[method]string{lock: "/v3/lock/lock", campaign: "/v3/election/campaign"}[m]
	ctx, cancel := context.WithCancel(c.ctx())
	body := strings.NewReader(fmt.Sprintf(`{"name": "cQ==", "lease": %d}`, lease))
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, c.server.URL()+path, body)
	c.must(request, err)
	w := waiter{c.t, cancel, make(chan error, 1)}
	before := c.metric("etcd_debugging_mvcc_watch_stream_total", "")
	go func() {
		response, err := http.DefaultClient.Do(request)
		if err == nil {
			defer response.Body.Close()
			if text, _ := io.ReadAll(response.Body); response.StatusCode != http.StatusOK {
				err = fmt.Errorf("%s: %s", response.Status, text)
			}
		}
		w.result <- err
	}()
	c.awaitWaiting(before + 1)
	return w
}

func TestJSONWaiterCleansUp(t *testing.T) {
	forBothMethods(t, func(t *testing.T, m method) {
		c := startMember(t)
		c.hold(m)
		disconnected, expired := c.enqueueJSON(m, 2), c.enqueueJSON(m, 3)
		disconnected.cancel()
		c.awaitQueue("q/1", "q/3")
		c.revoke(3)
		expired.expectError("session is expired")
	})
}

func TestShutdownRemovesTheKeysOfWaiters(t *testing.T) {
	forBothMethods(t, func(t *testing.T, m method) {
		c := startMember(t)
		c.hold(m)
		overJSON, overGRPC := c.enqueueJSON(m, 2), c.enqueue(m, 3)
		c.server.Stop()
		overJSON.expectError("etcdserver: server stopped")
		overGRPC.expectError("etcdserver: server stopped")
		c.server.Start()
		c.expectQueue("q/1")
	})
}
