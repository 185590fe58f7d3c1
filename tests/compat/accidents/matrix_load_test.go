package accidents

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/stats"
)

// loadInterval is the time between two requests of a client, whether or not the former has ended.
const loadInterval = 500 * time.Millisecond

// route is the way in which a client reaches the cluster.
type route string

const (
	allEndpoints route = "all endpoints"
	viaBalancer  route = "balancer"
	onlyHealthy  route = "one healthy"
	onlyFaulty   route = "only faulty"
)

var routes = []route{allEndpoints, viaBalancer, onlyHealthy, onlyFaulty}

func cellName(kind string, r route) string { return kind + ", " + string(r) }

// cell is one kind of client on one route, with its own connections.
type cell struct {
	kind   clientKind
	route  route
	config clientv3.Config
	client *clientv3.Client
	prefix string // No other cell uses keys under it.
	rpcs   rpcCounter

	// request returns nil if the client is served before the deadline of its context.
	request func(context.Context) error
	// audit, if it is set, checks the client's safety after the repair.
	audit func(context.Context)
	// streamMember is the ID of the member that last sent an event, for a client that receives events.
	streamMember atomic.Uint64
	lostClaim    atomic.Bool // The client has lost its lock or leadership.

	mu       sync.Mutex
	outcomes []outcome
}

// outcome is the result of one request.
type outcome struct {
	sent, ended time.Time
	err         error
}

func (c *cell) name() string { return cellName(c.kind.name, c.route) }

// startCells connects the clients. Each begins with one endpoint, so that its streams and waiting
// requests are on the victim, unless its route excludes that member.
func (mt *matrixTrial) startCells() {
	for _, kind := range clientKinds {
		for _, r := range routes {
			c := &cell{kind: kind, route: r, prefix: fmt.Sprintf("/cell-%d/", len(mt.cells))}
			config := clientv3.Config{Token: mt.token, Endpoints: []string{mt.victim.clientURL()},
				DialOptions: []grpc.DialOption{grpc.WithStatsHandler(&c.rpcs)}}
			switch r {
			case viaBalancer:
				config.Endpoints = []string{mt.newBalancer()}
			case onlyHealthy:
				config.Endpoints = []string{mt.witness.clientURL()}
			}
			if kind.hasPassword {
				config.Token, config.Username, config.Password = "", rootUser, rootPassword
			}
			c.config, c.client = config, mt.connect(config)
			kind.start(mt, c)
			if r == allEndpoints {
				c.client.SetEndpoints(clientURLs(mt.members)...)
			}
			mt.cells = append(mt.cells, c)
		}
	}
}

// sendLoad sends the requests of all clients on one schedule, which lets the servers batch them.
func (mt *matrixTrial) sendLoad() {
	for range ticks(mt.ctx, loadInterval) {
		mt.background.Go(func() { mt.writeFeed(mt.ctx) }) // The next write makes up for a failure.
		for _, c := range mt.cells {
			for range max(1, c.kind.callers) {
				mt.background.Go(func() { c.send(mt.ctx) })
			}
		}
	}
}

// send sends one request, and records its outcome.
func (c *cell) send(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	o := outcome{sent: time.Now()}
	o.err = c.request(ctx)
	o.ended = time.Now()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.outcomes = append(c.outcomes, o)
}

// expectCellsServed checks that every client works before the fault, on the member that it should use.
func (mt *matrixTrial) expectCellsServed() {
	victim := mt.id(mt.victim)
	for _, c := range mt.cells {
		mt.await("the service of "+c.name(), func() error {
			c.mu.Lock()
			defer c.mu.Unlock()
			if len(c.outcomes) == 0 {
				return errors.New("no request has ended")
			}
			return c.outcomes[len(c.outcomes)-1].err
		})
		if id := c.streamMember.Load(); id != 0 && (id == victim) != (c.route != onlyHealthy) {
			mt.Fatalf("the stream of %s is on the wrong member", c.name())
		}
	}
	for _, c := range mt.cells {
		c.rpcs.Store(0)
		c.rpcs.connections.Store(0)
	}
}

// figures is what one client saw during a fault.
type figures struct {
	// Outage is the longest time in seconds from a request to the first success of it or a later one.
	Outage float64
	// Failed is the percentage of the requests that failed or missed their deadline.
	Failed float64
	// LateFailures counts those in the last third of the fault, when the member has long detected it.
	LateFailures int
	// Connections is the number of open connections that the client has gained during the fault.
	Connections int64
	Error       string `json:",omitempty"` // The most frequent one.
	RPCs        int64  // It includes the retries, and so shows a client that spins.
	LostClaim   bool   `json:",omitempty"`
}

func (c *cell) figures(from, until time.Time) figures {
	c.mu.Lock()
	defer c.mu.Unlock()
	f := summarize(c.outcomes, from, until)
	f.RPCs, f.Connections, f.LostClaim = c.rpcs.Load(), c.rpcs.connections.Load(), c.lostClaim.Load()
	return f
}

// summarize returns the figures of the requests that were sent in a period. An outage ends with it.
func summarize(outcomes []outcome, from, until time.Time) (f figures) {
	outcomes = slices.DeleteFunc(slices.Clone(outcomes), func(o outcome) bool {
		return o.sent.Before(from) || !o.sent.Before(until)
	})
	if len(outcomes) == 0 {
		return figures{Outage: until.Sub(from).Seconds(), Failed: 100, Error: "no request has ended"}
	}
	slices.SortFunc(outcomes, func(a, b outcome) int { return a.sent.Compare(b.sent) })
	served, failed, counts := until, 0, map[string]int{}
	for _, o := range slices.Backward(outcomes) {
		if o.err != nil {
			failed++
			if until.Sub(o.sent) <= until.Sub(from)/3 {
				f.LateFailures++
			}
			text := o.err.Error()
			if counts[text]++; counts[text] > counts[f.Error] {
				f.Error = text
			}
		} else if o.ended.Before(served) {
			served = o.ended
		}
		f.Outage = max(f.Outage, served.Sub(o.sent).Seconds())
	}
	f.Failed = 100 * float64(failed) / float64(len(outcomes))
	return f
}

// rpcCounter is a gRPC stats handler that counts the attempts of a client's RPCs, and its open
// connections.
type rpcCounter struct {
	atomic.Int64
	connections atomic.Int64
}

func (r *rpcCounter) TagRPC(ctx context.Context, _ *stats.RPCTagInfo) context.Context {
	r.Add(1)
	return ctx
}
func (*rpcCounter) TagConn(ctx context.Context, _ *stats.ConnTagInfo) context.Context { return ctx }
func (*rpcCounter) HandleRPC(context.Context, stats.RPCStats)                         {}
func (r *rpcCounter) HandleConn(_ context.Context, event stats.ConnStats) {
	if _, began := event.(*stats.ConnBegin); began {
		r.connections.Add(1)
	} else {
		r.connections.Add(-1)
	}
}

// pause waits for a period that is part of the scenario, and returns false if the context ends first.
func pause(ctx context.Context, period time.Duration) bool {
	select {
	case <-time.After(period):
		return true
	case <-ctx.Done():
		return false
	}
}

// ticks yields once per interval, until the context ends.
func ticks(ctx context.Context, interval time.Duration) iter.Seq[time.Time] {
	return func(yield func(time.Time) bool) {
		ticker := time.NewTicker(interval)
		defer ticker.Stop()
		for {
			select {
			case <-ctx.Done():
				return
			case now := <-ticker.C:
				if !yield(now) {
					return
				}
			}
		}
	}
}

func TestSummarize(t *testing.T) {
	at := func(second int) time.Time { return time.Unix(int64(second), 0) }
	served := func(sent, ended int) outcome { return outcome{at(sent), at(ended), nil} }
	failed := func(sent int, text string) outcome { return outcome{at(sent), at(sent), errors.New(text)} }
	for name, test := range map[string]struct {
		outcomes []outcome
		want     figures
	}{
		"a slow response":          {[]outcome{served(1, 3), served(5, 5)}, figures{Outage: 2}},
		"a later request is first": {[]outcome{served(2, 2), served(1, 4)}, figures{Outage: 1}},
		"an outage that ends": {[]outcome{failed(1, "a"), failed(2, "a"), failed(3, "b"), served(4, 5)},
			figures{Outage: 4, Failed: 75, Error: "a"}},
		"an outage that lasts": {[]outcome{failed(0, "early"), served(1, 1), failed(2, "a"), served(11, 11)},
			figures{Outage: 8, Failed: 50, Error: "a"}},
		"a late failure": {[]outcome{served(1, 1), failed(8, "a")},
			figures{Outage: 2, Failed: 50, LateFailures: 1, Error: "a"}},
		"no request": {nil, figures{Outage: 9, Failed: 100, Error: "no request has ended"}},
	} {
		if got := summarize(test.outcomes, at(1), at(10)); got != test.want {
			t.Errorf("%s: got %+v, want %+v", name, got, test.want)
		}
	}
}
