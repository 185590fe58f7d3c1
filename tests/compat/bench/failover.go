package main

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
)

const (
	// A request that a leader took with it is never answered: a try that is not answered by then
	// is given up, and made at the next member. With many writers some try always begins just
	// now, so the measured gap does not depend on this time.
	tryTimeout       = 100 * time.Millisecond
	writersPerMember = 4
	writerPause      = 2 * time.Millisecond // after each try
	gapPatience      = time.Minute
)

// failover kills the leader by SIGKILL again and again while writers go on at all members, and returns
// for how long no write was acknowledged each time, as latencies. The killed member is started again,
// and has caught up, before the next one is killed.
func failover(ctx context.Context, b *Bed) (Sample, error) {
	clients, err := connectAll(b.Cluster)
	if err != nil {
		return nil, err
	}
	defer clients.Close()
	w := startWriters(ctx, clients)
	defer w.Stop()
	var gaps []time.Duration
	for range b.Sizes.Kills {
		gap, err := killLeader(ctx, b.Cluster, w)
		if err != nil {
			return nil, err
		}
		gaps = append(gaps, gap)
	}
	return latencies(gaps), nil
}

func killLeader(ctx context.Context, cluster Cluster, w *writers) (time.Duration, error) {
	leader, err := cluster.Leader(ctx)
	if err != nil {
		return 0, err
	}
	if err := w.awaitWrite(ctx, time.Now()); err != nil {
		return 0, err
	}
	before := time.Now()
	leader.Kill()
	gone := time.Now()
	if err := w.awaitWrite(ctx, gone); err != nil {
		return 0, err
	}
	gap := longestGap(w.takeAcks(), before, gone)
	// Answers a linearizable read: it is where the others are.
	_, err = leader.Start(ctx)
	return gap, err
}

// ack is one acknowledged write.
type ack struct{ begun, acked time.Time }

// longestGap returns the longest time without an acknowledgement, of those from the last one before
// `before` to that of the first write begun after `gone`. Both ends are needed: a write may have been
// committed before the leader went, and be acknowledged by a follower just after. The acks are in the
// order in which they came.
func longestGap(acks []ack, before, gone time.Time) time.Duration {
	var longest time.Duration
	for i := 1; i < len(acks); i++ {
		if acks[i].acked.After(before) {
			longest = max(longest, acks[i].acked.Sub(acks[i-1].acked))
		}
		if acks[i].begun.After(gone) {
			break
		}
	}
	return longest
}

// writers put at all members, each going on to the next member when one does not answer.
type writers struct {
	clients memberClients
	cancel  context.CancelFunc
	running sync.WaitGroup
	next    atomic.Int64

	mu   sync.Mutex
	acks []ack
}

func startWriters(ctx context.Context, clients memberClients) *writers {
	ctx, cancel := context.WithCancel(ctx)
	w := &writers{clients: clients, cancel: cancel}
	for i := range writersPerMember * len(clients) {
		w.running.Go(func() { w.run(ctx, i) })
	}
	return w
}

func (w *writers) Stop() {
	w.cancel()
	w.running.Wait()
}

func (w *writers) run(ctx context.Context, member int) {
	pause := time.NewTicker(writerPause)
	defer pause.Stop()
	for ctx.Err() == nil {
		if w.put(ctx, w.clients[member%len(w.clients)]) != nil {
			member++
		}
		select {
		case <-pause.C:
		case <-ctx.Done():
		}
	}
}

func (w *writers) put(ctx context.Context, conn *grpc.ClientConn) error {
	ctx, cancel := context.WithTimeout(ctx, tryTimeout)
	defer cancel()
	key := fmt.Appendf(nil, "failover/%09d", w.next.Add(1))
	begun := time.Now()
	if _, err := pb.NewKVClient(conn).Put(ctx, &pb.PutRequest{Key: key, Value: key}); err != nil {
		return err
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.acks = append(w.acks, ack{begun, time.Now()})
	return nil
}

// awaitWrite waits until a write that began after `since` is acknowledged.
func (w *writers) awaitWrite(ctx context.Context, since time.Time) error {
	ctx, cancel := context.WithTimeout(ctx, gapPatience)
	defer cancel()
	poll := time.NewTicker(leaderPollInterval)
	defer poll.Stop()
	for !w.wroteSince(since) {
		select {
		case <-poll.C:
		case <-ctx.Done():
			return fmt.Errorf("no write was acknowledged within %v: %w", gapPatience, ctx.Err())
		}
	}
	return nil
}

func (w *writers) wroteSince(since time.Time) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	for i := len(w.acks) - 1; i >= 0 && w.acks[i].acked.After(since); i-- {
		if w.acks[i].begun.After(since) {
			return true
		}
	}
	return false
}

// takeAcks returns what was acknowledged since the last call.
func (w *writers) takeAcks() []ack {
	w.mu.Lock()
	defer w.mu.Unlock()
	taken := w.acks
	w.acks = nil
	return taken
}

// memberClients are connections to single members, in their order, without clientv3's own tries and
// waits between tries, and redialed almost at once.
type memberClients []*grpc.ClientConn

func connectAll(cluster Cluster) (memberClients, error) {
	return connectAllEvery(cluster, 2*time.Millisecond)
}

// connectAllEvery is like connectAll, with a given pause between two attempts to connect.
func connectAllEvery(cluster Cluster, redial time.Duration) (memberClients, error) {
	var clients memberClients
	for _, member := range cluster {
		transport := insecure.NewCredentials()
		if member.secure != nil {
			transport = credentials.NewTLS(member.secure.clientConfig())
		}
		conn, err := grpc.NewClient("passthrough:///"+member.Addr(),
			grpc.WithTransportCredentials(transport),
			grpc.WithConnectParams(grpc.ConnectParams{
				Backoff:           backoff.Config{BaseDelay: redial, Multiplier: 1, MaxDelay: redial},
				MinConnectTimeout: time.Second,
			}))
		if err != nil {
			return nil, errors.Join(err, clients.Close())
		}
		clients = append(clients, conn)
	}
	return clients, nil
}

func (m memberClients) Close() error {
	var failures []error
	for _, conn := range m {
		failures = append(failures, conn.Close())
	}
	return errors.Join(failures...)
}
