package locks

import (
	"fmt"
	"testing"

	"go.etcd.io/etcd/server/v3/etcdserver/api/v3election/v3electionpb"

	"kvorum/tests/compat/peers"
)

type observer struct {
	t      *testing.T
	stream v3electionpb.Election_ObserveClient
}

func (c client) observe() observer {
	c.t.Helper()
	ctx, _ := c.longCtx()
	stream, err := c.Observe(ctx, &v3electionpb.LeaderRequest{Name: []byte(name)})
	c.must(stream, err)
	return observer{c.t, stream}
}

func (o observer) expectLeader(key string) {
	o.t.Helper()
	response, err := o.stream.Recv()
	if err != nil || string(response.Kv.Key) != key {
		o.t.Fatalf("the observer received %v, %v; want the leader %s", response, err, key)
	}
}

func TestThousandsOfObserversShareOneRead(t *testing.T) {
	const candidates, observerCount, changes = 200, 2000, 3
	c := connect(t, peers.StartKvorum(t, "--unsafe-no-fsync"))
	c.grant(candidates)
	c.hold(campaign)
	for lease := int64(2); lease <= changes+1; lease++ {
		c.enqueue(campaign, lease)
	}
	for lease := int64(changes + 2); lease <= candidates; lease++ {
		c.start(campaign, lease)
	}
	c.awaitWaiting(candidates - 1)

	rangesBefore := c.metric("etcd_mvcc_range_total", "")
	var observers []observer
	for range observerCount {
		observers = append(observers, c.observe())
	}
	for leader := int64(1); leader <= changes+1; leader++ {
		if leader > 1 {
			c.revoke(leader - 1)
		}
		for _, o := range observers {
			o.expectLeader(fmt.Sprintf("q/%x", leader))
		}
	}
	if ranges := c.metric("etcd_mvcc_range_total", "") - rangesBefore; ranges == 0 || ranges > 100 {
		t.Errorf("%d leader changes took %v range reads", changes, ranges)
	}
}
