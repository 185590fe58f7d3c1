package cluster

import (
	"errors"
	"strconv"
	"sync"
	"testing"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"kvorum/tests/compat/peers"
)

// steadyLeader prevents unplanned elections on a busy host.
const steadyLeader = "--election-timeout=3000"

// A follower responds half a round trip before the leader learns of the commit. The clients are much
// closer than that, so their next request reaches the other members first.
func TestAFollowersResponseHoldsAtEveryMember(t *testing.T) {
	forDistant(t, !testing.Short(), func(t *testing.T, layout layout) {
		c := layout.start(t, 3, steadyLeader)
		members := peers.Seats(t, c.Members...)
		rounds := func() {
			for i := range peers.Rounds(30) {
				follower := members[1+i%2]
				expectFreshReads(t, follower, members)
				expectFreshLeases(t, follower, members)
			}
		}
		rounds()
		l := startLoad(t, c)
		rounds()
		l.stopAndCheck(t, c.Members...)
	})
}

// atEach sends the request to all members at once, because each would otherwise wait for the one before.
func atEach(members []peers.Seat, request func(peers.Seat)) {
	var running sync.WaitGroup
	for _, m := range members {
		running.Go(func() { request(m) })
	}
	running.Wait()
}

func expectFreshReads(t *testing.T, follower peers.Seat, members []peers.Seat) {
	ctx := peers.WithTimeout(t)
	written := peers.MustValue(follower.Conn.Put(ctx, "fresh", ""))(t).Header.Revision
	atEach(members, func(m peers.Seat) {
		got, err := m.Conn.Get(ctx, "fresh")
		if err != nil || len(got.Kvs) != 1 || got.Kvs[0].ModRevision != written {
			t.Errorf("%s acknowledged revision %d, and %s then read %v, %v", follower.Name, written, m.Name, got, err)
		}
	})
}

// expectFreshLeases requires the leader to be the first member.
func expectFreshLeases(t *testing.T, follower peers.Seat, members []peers.Seat) {
	ctx := peers.WithTimeout(t)
	expectLease := func(id clientv3.LeaseID, event string, want error) {
		event = follower.Name + " acknowledged the " + event + " of lease " + strconv.FormatInt(int64(id), 16)
		var inspecting sync.WaitGroup
		defer inspecting.Wait()
		inspecting.Go(func() {
			got, err := members[0].Conn.TimeToLive(ctx, id)
			if err != nil || (got.TTL > 0) != (want == nil) {
				t.Errorf("%s, and the leader then reported %v, %v", event, got, err)
			}
		})
		atEach(members, func(m peers.Seat) {
			if _, err := m.Conn.KeepAliveOnce(ctx, id); !errors.Is(err, want) {
				t.Errorf("%s, and a renewal at %s then returned %v", event, m.Name, err)
			}
		})
	}
	id := peers.MustValue(follower.Conn.Grant(ctx, 600))(t).ID
	expectLease(id, "grant", nil)
	peers.MustValue(follower.Conn.Revoke(ctx, id))(t)
	// etcd renews a lease that it still has without waiting for committed entries.
	if members[0].Program != etcd {
		expectLease(id, "revocation", rpctypes.ErrLeaseNotFound)
	}
}
