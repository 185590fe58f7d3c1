package cluster

import (
	"fmt"
	"sync"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"kvorum/tests/compat/peers"
)

// Followers batch concurrent keepalives if the leader supports that. Each stream must get the result
// for its own lease, whichever program leads and whichever forwards.
func TestConcurrentKeepAlivesAtFollowersOfEachProgram(t *testing.T) {
	for name, other := range map[string]peers.Program{
		"Etcd":         etcd,
		"FormerKvorum": peers.FormerKvorumProgram,
	} {
		t.Run(name, func(t *testing.T) {
			c := peers.StartCluster(t, programs{ourProgram, ourProgram, other})
			ttls := grantDistinctTTLs(t, c.Members[0].Client(t))
			for _, next := range []*peers.Server{c.Members[0], c.Members[2], c.Members[1]} {
				leader := lead(t, c, func(m *peers.Server) bool { return m == next })
				for _, follower := range others(c.Members, leader) {
					renewConcurrently(t, follower, ttls)
				}
			}
		})
	}
}

// grantDistinctTTLs returns the TTL that a keepalive must report for each lease. Every fourth lease
// does not exist.
func grantDistinctTTLs(t *testing.T, client *clientv3.Client) map[clientv3.LeaseID]int64 {
	t.Helper()
	ttls := map[clientv3.LeaseID]int64{}
	for i := range int64(32) {
		if i%4 == 0 {
			ttls[clientv3.LeaseID(i+1)] = 0
			continue
		}
		grant, err := client.Grant(peers.WithTimeout(t), 600+i)
		if err != nil {
			t.Fatal(err)
		}
		ttls[grant.ID] = 600 + i
	}
	return ttls
}

// renewConcurrently renews each lease repeatedly, on a stream of its own.
func renewConcurrently(t *testing.T, m *peers.Server, ttls map[clientv3.LeaseID]int64) {
	t.Helper()
	client := pb.NewLeaseClient(m.Client(t).ActiveConnection())
	peers.Eventually(t, func() string {
		ctx := peers.WithTimeout(t)
		failures := make(chan error, len(ttls))
		var streams sync.WaitGroup
		for lease, ttl := range ttls {
			streams.Go(func() {
				k := &keepAlives{ctx: ctx, client: client}
				for range 10 {
					response, err := k.once(lease)
					if err != nil {
						failures <- fmt.Errorf("lease %x at %s: %w", lease, m.Name, err)
						return
					}
					if response.ID != int64(lease) || response.TTL != ttl {
						t.Errorf("lease %x at %s: got %v, want a TTL of %d", lease, m.Name, response, ttl)
					}
				}
			})
		}
		streams.Wait()
		close(failures)
		// An election on a loaded host may fail a stream, but must never cause a wrong result.
		if err := <-failures; err != nil {
			return err.Error()
		}
		return ""
	})
}
