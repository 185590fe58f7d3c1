package main

// The "deletion" workloads revoke one lease with many keys, of which each watch receives only its own share.

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc/metadata"
)

const (
	deletionKeyword = "deletion"

	deletionKeysPerWatch = 1000
	deletionMemoryLimit  = 512 << 20

	// Watches that still lack events this long after the revocation's response face a compaction.
	deletionCompactionDelay = 5 * time.Second
)

var deletionGoals = []Goal{
	{Workload: "deletion-400k", Metric: Took, Bound: 15, Floor: "deletion-40k", OfFloor: true},
	{Workload: "deletion-400k", Metric: CPUTime, Bound: 15, Floor: "deletion-40k", OfFloor: true},
	{Workload: "deletion-400k", Metric: CanceledWatches, Own: true, Bound: 0},
	{Workload: "deletion-400k", Metric: Pause, Own: true, Bound: 100},
}

func deletionSessions() []Session {
	var sessions []Session
	for _, watches := range []int{40, 400} {
		sessions = append(sessions, Session{{
			Name: fmt.Sprintf("%s-%dk", deletionKeyword, watches*deletionKeysPerWatch/1000),
			Run: func(ctx context.Context, b *Bed) (Sample, error) {
				return revokeUnderWatches(ctx, b, b.Sizes.part(watches))
			},
			keyword: deletionKeyword, configure: func(s *Server) { s.limitMemoryIfKvorum(deletionMemoryLimit) },
		}})
	}
	return sessions
}

func deletionPrefix(watch int) string { return fmt.Sprintf("leased/%04d/", watch) }

func revokeUnderWatches(ctx context.Context, b *Bed, watches int) (Sample, error) {
	ctx, cancel := context.WithTimeout(ctx, loadTimeout)
	defer cancel()
	client, err := b.Server.Connect(ctx)
	if err != nil {
		return nil, err
	}
	defer client.Close()
	lease, err := client.Grant(ctx, eventLeaseSeconds)
	if err != nil {
		return nil, err
	}
	values := newRandomValues(64)
	err = putBatches(ctx, b, watches*deletionKeysPerWatch, func(i int) clientv3.Op {
		return clientv3.OpPut(deletionPrefix(i%watches)+storeKey(i), values.at(i), clientv3.WithLease(lease.ID))
	})
	if err = errors.Join(err, awaitIdle(ctx, b)); err != nil {
		return nil, err
	}
	var reading sync.WaitGroup
	var canceled atomic.Int64
	failures := make([]error, watches)
	for i := range watches {
		events := client.Watch(streamContext(ctx, i), deletionPrefix(i), clientv3.WithPrefix(), clientv3.WithCreatedNotify())
		if response := <-events; !response.Created {
			return nil, fmt.Errorf("watch %d was not created: %v", i, response.Err())
		}
		reading.Go(func() { failures[i] = receiveShare(events, &canceled) })
	}
	sample, err := withUsage(b.Cluster, 1, func() (Sample, error) {
		return besideUnrelatedWatch(ctx, b.Server, func() error {
			revoked, err := client.Revoke(ctx, lease.ID)
			if err != nil {
				return err
			}
			compacted := make(chan error, 1)
			compaction := time.AfterFunc(deletionCompactionDelay, func() {
				_, err := client.Compact(ctx, revoked.Header.Revision+1)
				compacted <- err
			})
			reading.Wait()
			if !compaction.Stop() {
				failures = append(failures, <-compacted)
			}
			return firstError(failures...)
		})
	})
	if err != nil {
		return nil, err
	}
	sample[CPUTime], sample[CanceledWatches] = sample[CPUPerOp]/1e6, float64(canceled.Load())
	delete(sample, CPUPerOp)
	return sample, nil
}

// receiveShare returns once the watch has received exactly its events, or a compaction has canceled it.
func receiveShare(events clientv3.WatchChan, canceled *atomic.Int64) error {
	response := <-events // The events of one revision arrive in one response.
	if response.CompactRevision != 0 {
		canceled.Add(1)
	} else if len(response.Events) != deletionKeysPerWatch {
		return fmt.Errorf("a watch received %d events, expected %d: %v", len(response.Events), deletionKeysPerWatch,
			response.Err())
	}
	return nil
}

// besideUnrelatedWatch times the operation, while another connection repeatedly puts a key and awaits its event.
func besideUnrelatedWatch(ctx context.Context, server *Server, operation func() error) (Sample, error) {
	client, err := server.Connect(ctx)
	if err != nil {
		return nil, err
	}
	defer client.Close()
	events := client.Watch(ctx, "unrelated", clientv3.WithCreatedNotify())
	if response := <-events; !response.Created {
		return nil, fmt.Errorf("the unrelated watch was not created: %v", response.Err())
	}
	var took time.Duration
	finished := make(chan error, 1)
	go func() {
		begin := time.Now()
		err := operation()
		took = time.Since(begin)
		finished <- err
	}()
	sample := Sample{}
	for {
		sent := time.Now()
		if _, err := client.Put(ctx, "unrelated", ""); err != nil {
			return nil, err
		}
		acknowledged := time.Now()
		if response := <-events; len(response.Events) != 1 {
			return nil, fmt.Errorf("the unrelated watch received %d events: %v", len(response.Events), response.Err())
		}
		sample[WatchSlowest] = max(sample[WatchSlowest], milliseconds(time.Since(sent)))
		sample[Pause] = max(sample[Pause], milliseconds(time.Since(acknowledged)))
		select {
		case err := <-finished:
			sample[Took] = milliseconds(took)
			return sample, err
		case <-time.After(10 * time.Millisecond):
		}
	}
}

// streamContext gives watches a stream of their own: the client shares one among those with the same
// metadata.
func streamContext(ctx context.Context, stream int) context.Context {
	return metadata.AppendToOutgoingContext(ctx, "stream", strconv.Itoa(stream))
}
