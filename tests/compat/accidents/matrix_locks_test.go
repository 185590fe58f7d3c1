package accidents

import (
	"context"
	"errors"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3election/v3electionpb"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3lock/v3lockpb"
)

// A claim is a lock or a leadership. Both are the oldest key under a name.

const (
	// sessionTTL is in seconds. A holder whose keepalives stop loses its claim well within the fault.
	sessionTTL = 12
	// noticeTime is how long a holder may take to notice the loss of its lease. Its own deadline
	// begins when a response arrives, and is checked once per second.
	noticeTime = 5 * time.Second
)

// claimByRPC waits until it holds a claim, and returns its key.
type claimByRPC func(ctx context.Context, client *clientv3.Client, name string, lease clientv3.LeaseID) (string, error)

func lockByRPC(ctx context.Context, client *clientv3.Client, name string, lease clientv3.LeaseID) (string, error) {
	request := &v3lockpb.LockRequest{Name: []byte(name), Lease: int64(lease)}
	response, err := v3lockpb.NewLockClient(client.ActiveConnection()).Lock(ctx, request, waitForReady)
	return string(response.GetKey()), err
}

func campaignByRPC(ctx context.Context, client *clientv3.Client, name string, lease clientv3.LeaseID) (string, error) {
	request := &v3electionpb.CampaignRequest{Name: []byte(name), Lease: int64(lease)}
	response, err := v3electionpb.NewElectionClient(client.ActiveConnection()).Campaign(ctx, request, waitForReady)
	return string(response.GetLeader().GetKey()), err
}

// claimBySession waits until it holds a claim. It returns its key, and a context that ends when the
// program stops acting as the holder.
type claimBySession func(context.Context, *concurrency.Session, string) (key string, _ context.Context, _ error)

func lockMutex(ctx context.Context, session *concurrency.Session, name string) (string, context.Context, error) {
	mutex := concurrency.NewMutex(session, name)
	err := mutex.Lock(ctx)
	return mutex.Key(), session.Ctx(), err
}

// winElection also observes the election, and steps down if that ends or shows another leader.
func winElection(ctx context.Context, session *concurrency.Session, name string) (string, context.Context, error) {
	election := concurrency.NewElection(session, name)
	if err := election.Campaign(ctx, "value"); err != nil {
		return "", nil, err
	}
	leading, stepDown := context.WithCancel(session.Ctx())
	key, leaders := election.Key(), election.Observe(leading)
	<-leaders // The first response is the program itself.
	go func() {
		defer stepDown()
		for leader := range leaders {
			if string(leader.Kvs[0].Key) != key {
				return
			}
		}
	}()
	return key, leading, nil
}

// contend queues a client for a claim, and repeats the request after each error. It calls acquired
// with the key, and returns once the queue has two keys.
func (mt *matrixTrial) contend(client *clientv3.Client, claim claimByRPC, name string, acquired func(key string)) {
	lease := mt.grant(longTTL)
	mt.background.Go(func() {
		for again := true; again; again = pause(mt.ctx, retryPause) {
			if key, err := claim(mt.ctx, client, name, lease); err == nil {
				acquired(key)
				return
			}
		}
	})
	mt.insist("the queue of "+name, func(ctx context.Context) error {
		for {
			queue, err := mt.referee.Get(ctx, name+"/", clientv3.WithPrefix(), clientv3.WithCountOnly())
			if err != nil || queue.Count == 2 {
				return err
			}
			pause(ctx, retryPause/10)
		}
	})
}

// exists reads a key through the healthy members. It returns an error only at the end of the trial.
func (mt *matrixTrial) exists(key string) (bool, error) {
	for {
		ctx, cancel := context.WithTimeout(mt.ctx, requestTimeout)
		read, err := mt.referee.Get(ctx, key)
		cancel()
		if err == nil {
			return read.Count > 0, nil
		}
		if !pause(mt.ctx, retryPause) {
			return false, err
		}
	}
}

// holder returns a client that holds a claim with a session, while a rival waits at the healthy members.
// It is served for as long as it keeps the claim.
func holder(claim claimBySession) func(*matrixTrial, *cell) {
	return func(mt *matrixTrial, c *cell) {
		name := c.prefix + "claim"
		session, err := concurrency.NewSession(c.client, concurrency.WithLease(mt.grant(sessionTTL)),
			concurrency.WithContext(mt.ctx))
		mt.must(err)
		var key string
		var holding context.Context
		mt.insist("the claim of "+c.name(), func(ctx context.Context) (err error) {
			key, holding, err = claim(ctx, session, name)
			return err
		})
		context.AfterFunc(holding, func() { c.lostClaim.Store(true) })
		mt.contend(mt.referee, lockByRPC, name, func(string) {
			c.lostClaim.Store(true)
			if held, _ := mt.exists(key); held {
				mt.violate(c, "two holders: the rival has acquired the claim while the holder's key exists")
			} else if pause(holding, noticeTime) {
				mt.violate(c, "two holders: the holder's session is alive %v after the rival has acquired the claim", noticeTime)
			}
		})
		c.request = func(context.Context) error {
			if c.lostClaim.Load() {
				return errors.New("the claim is lost")
			}
			return nil
		}
	}
}

// waiter returns a client that waits for a claim, which its holder releases in the middle of the
// fault. It is without service from then until it learns that it holds the claim.
func waiter(claim claimByRPC) func(*matrixTrial, *cell) {
	return func(mt *matrixTrial, c *cell) {
		name := c.prefix + "claim"
		holderKey := name + "/holder"
		mt.insist("the holder of "+name, func(ctx context.Context) error {
			_, err := mt.referee.Put(ctx, holderKey, "")
			return err
		})
		var key string
		released, acquired := make(chan struct{}), make(chan struct{})
		mt.contend(c.client, claim, name, func(acquiredKey string) {
			key = acquiredKey
			close(acquired)
			if held, _ := mt.exists(holderKey); held {
				mt.violate(c, "two holders: the waiter has acquired the claim while the holder's key exists")
			}
		})
		mt.background.Go(func() {
			if mt.release(holderKey) {
				close(released)
			}
		})
		c.request = func(ctx context.Context) error {
			select {
			case <-released:
				return awaitClaim(ctx, acquired)
			default:
				return nil
			}
		}
		c.audit = func(ctx context.Context) {
			if err := awaitClaim(ctx, acquired); err != nil {
				mt.violate(c, "%v, even after the repair", err)
			} else if held, _ := mt.exists(key); !held {
				mt.violate(c, "the client was told that it holds the claim, but its key is gone")
			}
		}
	}
}

// release deletes a key in the middle of the fault, and returns false if the trial ends first.
func (mt *matrixTrial) release(key string) bool {
	select {
	case <-mt.halfTime:
	case <-mt.ctx.Done():
	}
	for again := mt.ctx.Err() == nil; again; again = pause(mt.ctx, retryPause) {
		ctx, cancel := context.WithTimeout(mt.ctx, requestTimeout)
		_, err := mt.referee.Delete(ctx, key)
		cancel()
		if err == nil {
			return true
		}
	}
	return false
}

func awaitClaim(ctx context.Context, acquired <-chan struct{}) error {
	select {
	case <-acquired:
	case <-ctx.Done():
	}
	select {
	case <-acquired:
		return nil
	default:
		return errors.New("the claim is free, but the client still waits")
	}
}
