package locks

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3lock/v3lockpb"

	"kvorum/tests/compat/peers"
)

// lockWithRetries abandons a few attempts on random members at random moments, and then waits for the lock.
func lockWithRetries(random *rand.Rand, members []client, lease int64) (err error) {
	const attempts = 8
	for attempt := 1; attempt <= attempts; attempt++ {
		c := members[random.IntN(len(members))]
		timeout := peers.CallTimeout
		if attempt < attempts/2 {
			timeout = time.Duration(random.Int64N(int64(20 * time.Millisecond)))
		}
		ctx, cancel := context.WithTimeout(context.Background(), timeout)
		err = c.acquire(ctx, lock, lease)
		cancel()
		if err == nil {
			break
		}
	}
	return err
}

// holdAndUnlock returns an error unless the key of the lease stays first for the duration of a write.
func (c client) holdAndUnlock(lease int64) error {
	key := fmt.Appendf(nil, "%s/%x", name, lease)
	if _, err := c.Put(c.ctx(), &pb.PutRequest{Key: []byte("protected")}); err != nil {
		return err
	}
	first, err := c.Range(c.ctx(), &pb.RangeRequest{
		Key: []byte(name + "/"), RangeEnd: []byte(name + "0"), Limit: 1,
		SortTarget: pb.RangeRequest_CREATE, SortOrder: pb.RangeRequest_ASCEND,
	})
	if err != nil {
		return err
	}
	if len(first.Kvs) == 0 || first.Kvs[0].Lease != lease {
		return fmt.Errorf("%s holds the lock, but the first key is %v", key, first.Kvs)
	}
	_, err = c.Unlock(c.ctx(), &v3lockpb.UnlockRequest{Key: key})
	return err
}

func TestAbandonedAttemptsNeverReleaseAHeldLock(t *testing.T) {
	t.Parallel()
	leader, followers := startCluster(t)
	members := append(followers, leader)
	var clients sync.WaitGroup
	for lease := int64(1); lease <= 3; lease++ {
		clients.Go(func() {
			// The revocation removes a key that an abandoned attempt has acquired unnoticed.
			defer func() { leader.LeaseRevoke(leader.ctx(), &pb.LeaseRevokeRequest{ID: lease}) }()
			random := rand.New(rand.NewPCG(uint64(lease), 0))
			for round := range peers.Rounds(150) {
				err := lockWithRetries(random, members, lease)
				if err == nil {
					err = leader.holdAndUnlock(lease)
				}
				if err != nil {
					t.Errorf("lease %d, round %d: %v", lease, round, err)
					return
				}
			}
		})
	}
	clients.Wait()
}
