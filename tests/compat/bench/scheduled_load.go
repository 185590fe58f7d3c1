package main

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"golang.org/x/sys/unix"
)

const (
	scheduledPrefix  = "/scheduled/"
	scheduledEndKey  = scheduledPrefix + "end"
	scheduledKeys    = 1000
	scheduledTimeout = 5 * time.Second // The default of etcdctl.
	writesPerRead    = 5
)

// scheduledLoad sends writes and linearizable reads on a fixed schedule, and watches the writes. Each
// latency counts from the scheduled time, and no request waits for an earlier one.
type scheduledLoad struct {
	clients []*clientv3.Client
	writers []*clientv3.Client // They take turns, and the first is the measured one.
	reader  *clientv3.Client
	events  clientv3.WatchChan
	before  *pb.ResponseHeader
}

// newScheduledLoad writes through every member, and reads and watches through the first. With
// allEndpoints, clientv3 chooses the members, and the watch only begins at the first. The caller closes
// the load even after an error.
func newScheduledLoad(ctx context.Context, members Cluster, allEndpoints bool) (*scheduledLoad, error) {
	l := &scheduledLoad{}
	for _, member := range append(Cluster{members[0], members[0]}, members...) {
		client, err := member.Connect(ctx)
		if err != nil {
			return l, err
		}
		l.clients = append(l.clients, client)
		put, err := client.Put(ctx, "connected", "")
		if err != nil {
			return l, err
		}
		l.before = put.Header
	}
	l.reader, l.writers = l.clients[1], l.clients[2:]
	l.events = l.clients[0].Watch(ctx, scheduledPrefix, clientv3.WithPrefix(), clientv3.WithRev(l.before.Revision+1))
	if allEndpoints {
		l.writers = l.writers[:1]
		for _, client := range l.clients {
			client.SetEndpoints(strings.Split(members.endpoints(), ",")...)
		}
	}
	return l, nil
}

func (l *scheduledLoad) close() {
	for _, client := range l.clients {
		client.Close()
	}
}

// timedRequests holds the latencies of one kind of request, including those that failed.
type timedRequests struct {
	mu     sync.Mutex
	took   []time.Duration
	failed int
}

func sending(client *clientv3.Client, op clientv3.Op) func(context.Context) error {
	return func(ctx context.Context) error {
		_, err := client.Do(ctx, op)
		return err
	}
}

func (r *timedRequests) do(ctx context.Context, send func(context.Context) error, due time.Time) {
	ctx, cancel := context.WithDeadline(ctx, due.Add(scheduledTimeout))
	defer cancel()
	err := send(ctx)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.took = append(r.took, time.Since(due))
	if err != nil {
		r.failed++
	}
}

func (r *timedRequests) failedPercent() float64 {
	return 100 * float64(r.failed) / float64(len(r.took))
}

// scheduledValue returns the value of the i-th write, which begins with its place in the schedule. As in
// Kubernetes, one in four has the size of a pod.
func scheduledValue(random *rand.ChaCha8, i int, offset time.Duration) string {
	size := 512
	if i%4 == 0 {
		size = 12_000
	}
	value := make([]byte, size)
	_, _ = random.Read(value)
	binary.BigEndian.PutUint64(value, uint64(offset))
	return string(value)
}

// sleepPrecisely avoids Go's timers, which would add up to a millisecond to every latency.
func sleepPrecisely(until time.Time) {
	for left := time.Until(until); left > 0; left = time.Until(until) {
		duration := unix.NsecToTimespec(int64(left))
		_ = unix.Nanosleep(&duration, nil)
	}
}

func (l *scheduledLoad) run(ctx context.Context, rate int, window time.Duration) (Sample, error) {
	ctx, cancel := context.WithTimeout(ctx, window+time.Minute)
	defer cancel()
	var writes, others, reads timedRequests
	var events []time.Duration
	var watchErr error
	var requests, watcher sync.WaitGroup
	begin := time.Now()
	watcher.Go(func() { events, watchErr = watchScheduled(ctx, l.events, l.before.Revision, scheduledPrefix, begin) })
	random := rand.NewChaCha8([32]byte{})
	interval := time.Second / time.Duration(rate)
	for i, offset := 0, time.Duration(0); offset < window && ctx.Err() == nil; i, offset = i+1, offset+interval {
		key, due := fmt.Sprint(scheduledPrefix, i%scheduledKeys), begin.Add(offset)
		put := clientv3.OpPut(key, scheduledValue(random, i, offset))
		writer, kind := l.writers[i%len(l.writers)], &others
		if writer == l.writers[0] {
			kind = &writes
		}
		sleepPrecisely(due)
		requests.Go(func() { kind.do(ctx, sending(writer, put), due) })
		if i%writesPerRead == 0 {
			requests.Go(func() { reads.do(ctx, sending(l.reader, clientv3.OpGet(key)), due) })
		}
	}
	requests.Wait()
	last, err := l.reader.Put(ctx, scheduledEndKey, "")
	retry := time.Tick(leaderPollInterval)
	for err != nil && ctx.Err() == nil { // A member may still be recovering.
		<-retry
		last, err = l.reader.Put(ctx, scheduledEndKey, "")
	}
	watcher.Wait()
	if err := errors.Join(err, watchErr); err != nil {
		return nil, err
	}
	sample := Sample{
		P50: latencies(writes.took)[P50], P99: p99(writes.took), Failed: writes.failedPercent(),
		ReadP50: latencies(reads.took)[P50], ReadP99: p99(reads.took), ReadsFailed: reads.failedPercent(),
		WatchP50: latencies(events)[P50], WatchP99: p99(events), WatchSlowest: latencies(events)[Slowest],
		Fastest:       milliseconds(slices.Min(slices.Concat(writes.took, others.took))),
		LeaderChanges: float64(last.Header.RaftTerm - l.before.RaftTerm),
	}
	if len(others.took) > 0 {
		sample[OthersP50] = latencies(others.took)[P50]
	}
	return sample, nil
}

// watchScheduled returns the latencies of the events under `prefix`, from after `revision` until
// scheduledEndKey. It fails if any event is missing or repeated.
func watchScheduled(
	ctx context.Context, events clientv3.WatchChan, revision int64, prefix string, begin time.Time,
) ([]time.Duration, error) {
	var took []time.Duration
	for {
		select {
		case <-ctx.Done():
			return nil, fmt.Errorf("the watch is silent after revision %d: %w", revision, ctx.Err())
		case response, open := <-events:
			if !open || response.Err() != nil {
				return nil, fmt.Errorf("the watch ended after revision %d: %v", revision, response.Err())
			}
			for _, event := range response.Events {
				if revision++; event.Kv.ModRevision != revision {
					return nil, fmt.Errorf("the watch received revision %d instead of %d", event.Kv.ModRevision, revision)
				}
				if string(event.Kv.Key) == scheduledEndKey {
					return took, nil
				}
				if strings.HasPrefix(string(event.Kv.Key), prefix) {
					took = append(took, time.Since(begin)-time.Duration(binary.BigEndian.Uint64(event.Kv.Value)))
				}
			}
		}
	}
}

// steadily calls do at each due time, for the next of so many kinds, whether or not the calls before have
// returned. It returns the latencies of each kind.
func steadily(ctx context.Context, rate int, window time.Duration, kinds int,
	do func(kind int, due time.Time) error) ([][]time.Duration, error) {
	var running sync.WaitGroup
	var mu sync.Mutex
	took := make([][]time.Duration, kinds)
	var failure error
	interval := time.Second / time.Duration(rate)
	clock := time.NewTicker(interval)
	defer clock.Stop()
	begin := time.Now()
	for due := begin; time.Since(begin) < window && ctx.Err() == nil; <-clock.C {
		for ; !due.After(time.Now()); due = due.Add(interval) {
			thisDue, kind := due, int(due.Sub(begin)/interval)%kinds
			running.Go(func() {
				err := do(kind, thisDue)
				latency := time.Since(thisDue)
				mu.Lock()
				defer mu.Unlock()
				took[kind] = append(took[kind], latency)
				failure = errors.Join(failure, err)
			})
		}
	}
	running.Wait()
	return took, failure
}

// sleep waits for the duration, and returns an error if ctx is done first.
func sleep(ctx context.Context, duration time.Duration) error {
	select {
	case <-time.After(duration):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
