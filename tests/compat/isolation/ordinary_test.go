package isolation

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"kvorum/tests/compat/peers"
	"kvorum/tests/compat/route"
)

const (
	ordinaryClients = 20 // half use gRPC, half JSON
	period          = 200 * time.Millisecond

	// All ordinary clients read this key. Its value is too large to bypass the response budget.
	sharedKey   = "shared"
	sharedBytes = 100_000

	maxUrgentLatency = 200 * time.Millisecond
)

// The short form leaves more time for a busy host.
func requestTimeout() time.Duration { return size(15*time.Second, 5*time.Second) }
func leaseTTL() int64               { return size[int64](10, 5) }

// ordinaryClient holds a lease, and writes, watches and reads a key that is attached to it.
type ordinaryClient struct {
	protocol
	key     []byte
	lease   int64
	events  chan watchResult
	version int
}

type watchResult struct {
	response *pb.WatchResponse
	err      error
}

// activities are what each ordinary client repeats, concurrently.
var activities = []struct {
	name   string
	urgent bool
	step   func(*ordinaryClient, context.Context) error
}{
	{"keepalive", true, (*ordinaryClient).keepAlive},
	{"liveness probe", true, (*ordinaryClient).live},
	{"readiness probe", false, (*ordinaryClient).ready},
	{"put, watch and get", false, (*ordinaryClient).writeAndRead},
	{"large get", false, (*ordinaryClient).readShared},
}

// connect grants the lease and creates the watch, which lasts until the context is cancelled.
func (c *ordinaryClient) connect(ctx context.Context) error {
	var granted pb.LeaseGrantResponse
	if err := c.call(ctx, grantMethod, &pb.LeaseGrantRequest{TTL: leaseTTL()}, &granted); err != nil {
		return err
	}
	c.lease = granted.ID
	receive, err := c.stream(ctx, watchMethod, &pb.WatchRequest{
		RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: &pb.WatchCreateRequest{Key: c.key}}})
	if err != nil {
		return err
	}
	c.events = make(chan watchResult)
	go func() {
		for {
			response := new(pb.WatchResponse)
			select {
			case c.events <- watchResult{response, receive(response)}:
			case <-ctx.Done():
				return
			}
		}
	}()
	return (<-c.events).err
}

func (c *ordinaryClient) keepAlive(ctx context.Context) error {
	receive, err := c.stream(ctx, keepAliveMethod, &pb.LeaseKeepAliveRequest{ID: c.lease})
	if err != nil {
		return err
	}
	var response pb.LeaseKeepAliveResponse
	if err := receive(&response); err != nil {
		return err
	}
	if response.TTL <= 0 {
		return errors.New("the lease has expired")
	}
	if _, isJSON := c.protocol.(jsonProtocol); isJSON {
		receive(&response) // Reading to the end of the body keeps the connection reusable.
	}
	return nil
}

func (c *ordinaryClient) writeAndRead(ctx context.Context) error {
	c.version++
	value := strconv.Itoa(c.version)
	put := &pb.PutRequest{Key: c.key, Value: []byte(value), Lease: c.lease}
	if err := c.call(ctx, putMethod, put, new(pb.PutResponse)); err != nil {
		return fmt.Errorf("put: %w", err)
	}
	select {
	case got := <-c.events:
		if got.err != nil || len(got.response.Events) != 1 || string(got.response.Events[0].Kv.Value) != value {
			return fmt.Errorf("the watch received %v, %v, want the value %s", got.response, got.err, value)
		}
	case <-ctx.Done():
		return fmt.Errorf("watch: %w", ctx.Err())
	}
	got, err := get(ctx, c, string(c.key))
	if err == nil && string(got) != value {
		return fmt.Errorf("get returned %q, want %s", got, value)
	}
	return err
}

func (c *ordinaryClient) readShared(ctx context.Context) error {
	return expectValue(ctx, c, sharedKey, sharedBytes)
}

func get(ctx context.Context, p protocol, key string) ([]byte, error) {
	var response pb.RangeResponse
	if err := p.call(ctx, rangeMethod, &pb.RangeRequest{Key: []byte(key)}, &response); err != nil {
		return nil, fmt.Errorf("get: %w", err)
	}
	if len(response.Kvs) != 1 {
		return nil, fmt.Errorf("get returned %d keys", len(response.Kvs))
	}
	return response.Kvs[0].Value, nil
}

func expectValue(ctx context.Context, p protocol, key string, bytes int) error {
	value, err := get(ctx, p, key)
	if err == nil && len(value) != bytes {
		return fmt.Errorf("get returned %d bytes, want %d", len(value), bytes)
	}
	return err
}

// loop is the progress of one activity of one client.
type loop struct {
	name    string // of the protocol and the activity
	urgent  bool
	steps   atomic.Int64
	failure atomic.Pointer[error] // The loop stops at its first error.
	slowest time.Duration         // valid after the loop has stopped
}

// run repeats the step once per period, starting after the offset, until the context is cancelled.
func (l *loop) run(ctx context.Context, offset time.Duration, step func(context.Context) error) {
	for wait := offset; ; wait = period {
		select {
		case <-time.After(wait):
		case <-ctx.Done():
			return
		}
		start := time.Now()
		stepCtx, cancel := context.WithTimeout(ctx, requestTimeout())
		err := step(stepCtx)
		cancel()
		if ctx.Err() != nil {
			return
		}
		l.slowest = max(l.slowest, time.Since(start))
		if err != nil {
			l.failure.Store(&err)
			return
		}
		l.steps.Add(1)
	}
}

// bystanders are the running ordinary clients.
type bystanders struct {
	loops         []*loop
	stop          func()
	checksLatency bool
}

// limitUrgentLatency makes a keepalive or liveness probe that exceeds maxUrgentLatency an error.
// The short form has no such limit, because other jobs share its host.
func (b *bystanders) limitUrgentLatency() { b.checksLatency = !testing.Short() }

// startBystanders returns when every activity has run. Errors are reported when the test ends.
func startBystanders(t *testing.T, e route.Endpoint) *bystanders {
	t.Helper()
	if _, err := e.Server.Client(t).Put(peers.WithTimeout(t), sharedKey, string(randomValue(sharedBytes))); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	b := &bystanders{stop: func() { cancel(); running.Wait() }}
	t.Cleanup(func() { b.report(t) })
	setup := time.AfterFunc(peers.WaitTimeout, cancel)
	defer setup.Stop()
	for i := range ordinaryClients {
		c, kind := &ordinaryClient{key: fmt.Appendf(nil, "ordinary/%d", i)}, "gRPC"
		if i%2 == 0 {
			c.protocol = grpcProtocol{e.GRPC(t)}
		} else {
			c.protocol, kind = newJSON(t, e), "JSON"
		}
		if err := c.connect(ctx); err != nil {
			t.Fatalf("%s client: %v", kind, err)
		}
		for _, a := range activities {
			l := &loop{name: kind + " " + a.name, urgent: a.urgent}
			b.loops = append(b.loops, l)
			running.Go(func() {
				l.run(ctx, period*time.Duration(i)/ordinaryClients, func(ctx context.Context) error { return a.step(c, ctx) })
			})
		}
	}
	b.awaitSteps(t, 1)
	return b
}

// awaitSteps returns when every loop has completed this many further steps, or has failed.
func (b *bystanders) awaitSteps(t *testing.T, steps int64) {
	t.Helper()
	targets := make([]int64, len(b.loops))
	for i, l := range b.loops {
		targets[i] = l.steps.Load() + steps
	}
	peers.Eventually(t, func() string {
		for i, l := range b.loops {
			if l.steps.Load() < targets[i] && l.failure.Load() == nil {
				return l.name + " is too slow"
			}
		}
		return ""
	})
}

// report stops the clients, and fails the test once for each kind of activity that had an error or
// was late.
func (b *bystanders) report(t *testing.T) {
	b.stop()
	var slowestUrgent, slowest loop
	reported := map[string]bool{}
	for _, l := range b.loops {
		if err := l.failure.Load(); err != nil && !reported[l.name] {
			reported[l.name] = true
			t.Errorf("an ordinary client's %s failed: %v", l.name, *err)
		}
		if l.slowest > slowest.slowest {
			slowest.name, slowest.slowest = l.name, l.slowest
		}
		if l.urgent && l.slowest > slowestUrgent.slowest {
			slowestUrgent.name, slowestUrgent.slowest = l.name, l.slowest
		}
	}
	t.Logf("slowest request: %s, %v; slowest keepalive or liveness probe: %s, %v", slowest.name,
		slowest.slowest.Round(time.Millisecond), slowestUrgent.name, slowestUrgent.slowest.Round(time.Millisecond))
	if b.checksLatency && slowestUrgent.slowest > maxUrgentLatency {
		t.Errorf("an ordinary client's %s took more than %v", slowestUrgent.name, maxUrgentLatency)
	}
}
