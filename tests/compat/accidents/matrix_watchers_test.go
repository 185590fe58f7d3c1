package accidents

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3election/v3electionpb"
)

// The watchers watch feedKey. It is also the only candidate of feedElection, so each write is a
// proclamation for the observers.
const (
	feedElection = "/feed"
	feedKey      = feedElection + "/leader"
	// retryPause is the time after which a program repeats a stream or a wait that has failed.
	retryPause = 250 * time.Millisecond
)

// feed is the state of the key that the healthy members write.
type feed struct {
	first        *mvccpb.KeyValue // The watches begin with it.
	acknowledged atomic.Int64     // The revision of the latest acknowledged write.
}

func (mt *matrixTrial) startFeed() {
	mt.insist("the first write of the feed", func(ctx context.Context) error {
		if err := mt.writeFeed(ctx); err != nil {
			return err
		}
		read, err := mt.referee.Get(ctx, feedKey)
		if err == nil {
			mt.feed.first = read.Kvs[0]
		}
		return err
	})
}

func (mt *matrixTrial) writeFeed(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	put, err := mt.referee.Put(ctx, feedKey, "value")
	if err != nil {
		return err
	}
	for {
		latest := mt.feed.acknowledged.Load()
		if put.Header.Revision <= latest || mt.feed.acknowledged.CompareAndSwap(latest, put.Header.Revision) {
			return nil
		}
	}
}

// progress is the latest revision that a stream has delivered. It is thread-safe.
type progress struct {
	mu       sync.Mutex
	revision int64
	failure  error         // The error that has ended a stream since that revision.
	advanced chan struct{} // It is closed and replaced with each revision.
}

func (p *progress) advance(revision int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	close(p.advanced)
	p.revision, p.failure, p.advanced = revision, nil, make(chan struct{})
}

func (p *progress) fail(err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.failure = err
}

// reach waits until the stream has delivered the revision.
func (p *progress) reach(ctx context.Context, revision int64) error {
	for {
		p.mu.Lock()
		reached, failure, advanced := p.revision >= revision, p.failure, p.advanced
		p.mu.Unlock()
		switch {
		case reached:
			return nil
		case ctx.Err() != nil && failure != nil:
			return failure
		case ctx.Err() != nil:
			return errors.New("neither an event nor an error has arrived")
		}
		select {
		case <-advanced:
		case <-ctx.Done():
		}
	}
}

// follow runs a program that opens its stream again whenever it ends. A request of the cell waits for
// the latest acknowledged write. After the repair, the stream must catch up.
func (mt *matrixTrial) follow(c *cell, stream func(deliver func(member uint64, revision int64)) error) {
	p := &progress{advanced: make(chan struct{})}
	mt.background.Go(func() {
		for again := true; again; again = pause(mt.ctx, retryPause) {
			p.fail(stream(func(member uint64, revision int64) {
				c.streamMember.Store(member)
				p.advance(revision)
			}))
		}
	})
	c.request = func(ctx context.Context) error { return p.reach(ctx, mt.feed.acknowledged.Load()) }
	mt.insist("the first event of "+c.name(), c.request)
	c.audit = func(ctx context.Context) {
		if err := c.request(ctx); err != nil {
			mt.violate(c, "events are still missing after the repair: %v", err)
		}
	}
}

// judgeEvent returns an error unless an event is the next write of the key after `last`.
func judgeEvent(last, event *mvccpb.KeyValue) error {
	if event.Version != last.Version+1 || event.ModRevision <= last.ModRevision {
		return fmt.Errorf("version %d at revision %d follows version %d at revision %d", event.Version,
			event.ModRevision, last.Version, last.ModRevision)
	}
	return nil
}

func watcher(requireLeader bool) func(*matrixTrial, *cell) {
	return func(mt *matrixTrial, c *cell) {
		last := &mvccpb.KeyValue{Version: mt.feed.first.Version - 1, ModRevision: mt.feed.first.ModRevision - 1}
		mt.follow(c, func(deliver func(uint64, int64)) error {
			ctx, cancel := context.WithCancel(mt.ctx)
			defer cancel()
			if requireLeader {
				ctx = clientv3.WithRequireLeader(ctx)
			}
			for response := range c.client.Watch(ctx, feedKey, clientv3.WithRev(last.ModRevision+1)) {
				if err := response.Err(); err != nil {
					return err
				}
				for _, event := range response.Events {
					if err := judgeEvent(last, event.Kv); err != nil {
						mt.violate(c, "%v", err)
					}
					last = event.Kv
					deliver(response.Header.MemberId, last.ModRevision)
				}
			}
			return errors.New("the watch was closed")
		})
	}
}

// startObserver uses the Observe RPC. A new stream begins with the current value, so an observer may
// skip or repeat a value, but it must never go back.
func startObserver(mt *matrixTrial, c *cell) {
	elections := v3electionpb.NewElectionClient(c.client.ActiveConnection())
	var last int64
	mt.follow(c, func(deliver func(uint64, int64)) error {
		stream, err := elections.Observe(mt.ctx, &v3electionpb.LeaderRequest{Name: []byte(feedElection)}, waitForReady)
		for err == nil {
			var response *v3electionpb.LeaderResponse
			if response, err = stream.Recv(); err == nil {
				if response.Kv.ModRevision < last {
					mt.violate(c, "revision %d follows revision %d", response.Kv.ModRevision, last)
				}
				last = response.Kv.ModRevision
				deliver(response.Header.GetMemberId(), last)
			}
		}
		return err
	})
}

func TestJudgeEvent(t *testing.T) {
	last := &mvccpb.KeyValue{Version: 5, ModRevision: 50}
	if err := judgeEvent(last, &mvccpb.KeyValue{Version: 6, ModRevision: 60}); err != nil {
		t.Error(err)
	}
	for name, event := range map[string]*mvccpb.KeyValue{
		"missed":    {Version: 7, ModRevision: 70},
		"repeated":  {Version: 5, ModRevision: 50},
		"reordered": {Version: 4, ModRevision: 40},
		"diverged":  {Version: 6, ModRevision: 45},
	} {
		if judgeEvent(last, event) == nil {
			t.Errorf("a %s event passes", name)
		}
	}
}
