package main

// This file plays one API server for each member of a cluster, with pods and Leases that are encoded
// as Kubernetes encodes them. The "deployed" and "large" workloads share it.

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"golang.org/x/sys/unix"
)

const (
	// busyClients is the number of closed-loop writers.
	busyClients = 60
	// inflightWrites is the default of an API server's --max-mutating-requests-inflight. Without a
	// limit, the backlog of an overloaded cluster would grow until the run fails.
	inflightWrites = 200

	nodeLeaseSeconds  = 10 // between two updates of a node's Lease
	podsPerNode       = 30
	podUpdateSeconds  = 1000 // between two updates of a pod: 0.1 % of the pods change each second
	watchDrainTimeout = 2 * time.Minute
)

// k8sObjects are the resources that the phases of a session share.
type k8sObjects struct{ pods, leases *resource }

// newK8sObjects returns a number of pods and Leases, with their rates in updates per second.
func newK8sObjects(pods, leases, podRate, leaseRate int) *k8sObjects {
	return &k8sObjects{newResource(encodedPods, pods, podRate), newResource(encodedLeases, leases, leaseRate)}
}

func (o *k8sObjects) resources() []*resource { return []*resource{o.pods, o.leases} }

// writeBusily calls write with the numbers from 0 to count-1 on busyClients closed-loop clients, which
// share one connection to each member. It stops early once `stop` is done. The sample has the
// latencies and the throughput.
func writeBusily(ctx, stop context.Context, members Cluster, count int,
	write func(client *clientv3.Client, n int) error) (Sample, error) {
	var clients []*clientv3.Client
	for _, member := range members {
		client, err := member.Connect(ctx)
		if err != nil {
			return nil, err
		}
		defer client.Close()
		if _, err := currentRevision(ctx, client); err != nil { // The handshake is not part of a write.
			return nil, err
		}
		clients = append(clients, client)
	}
	stop, fail := context.WithCancel(stop)
	defer fail()
	var next atomic.Int64
	var running sync.WaitGroup
	took, failures := make([][]time.Duration, busyClients), make([]error, busyClients)
	begin := time.Now()
	for i := range busyClients {
		running.Go(func() {
			for n := int(next.Add(1)) - 1; n < count && stop.Err() == nil; n = int(next.Add(1)) - 1 {
				sent := time.Now()
				if failures[i] = write(clients[i%len(clients)], n); failures[i] != nil {
					fail()
				}
				took[i] = append(took[i], time.Since(sent))
			}
		})
	}
	running.Wait()
	if err := firstError(append(failures, ctx.Err())...); err != nil {
		return nil, err
	}
	return writeSample(slices.Concat(took...), time.Since(begin)), nil
}

func writeSample(writes []time.Duration, elapsed time.Duration) Sample {
	sample := latencies(writes)
	sample[P99], sample[OpsPerSecond] = p99(writes), float64(len(writes))/elapsed.Seconds()
	return sample
}

// firstError avoids a message that repeats one cause for every concurrent request.
func firstError(all ...error) error {
	for _, err := range all {
		if joined, ok := err.(interface{ Unwrap() []error }); ok {
			return firstError(joined.Unwrap()...)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// duringTraffic calls operation while the API servers of these members update the objects open-loop
// and watch them with previous values. It fails unless every watch receives every update. The sample
// has the latencies of writes and events, these members' CPU time per write, the share of writes that
// exceeded inflightWrites, and the operation's duration.
func (o *k8sObjects) duringTraffic(ctx context.Context, members Cluster, operation func() error) (Sample, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	resources := o.resources()
	watches := make([][]*resourceWatch, len(resources)) // by resource and member
	for i, r := range resources {
		r.acknowledged = nil
		for _, member := range members {
			watch, err := startWatch(ctx, member, r)
			if err != nil {
				return nil, err
			}
			defer watch.stop()
			watches[i] = append(watches[i], watch)
		}
	}
	cpuBefore, err := members.CPU()
	if err != nil {
		return nil, err
	}
	sending, stopSending := context.WithCancel(ctx)
	var running sync.WaitGroup
	var mu sync.Mutex
	var writes []time.Duration
	var refused atomic.Int64
	inflight, failures := make([]atomic.Int64, len(members)), make([]error, len(resources))
	begin := time.Now()
	for i, r := range resources {
		running.Go(func() {
			_, failures[i] = steadily(sending, r.writeRate, math.MaxInt64, len(members), func(member int, due time.Time) error {
				defer inflight[member].Add(-1)
				if inflight[member].Add(1) > inflightWrites {
					refused.Add(1)
					return nil
				}
				err := r.updateNext(ctx, watches[i][member].client, due)
				took := time.Since(due)
				mu.Lock()
				defer mu.Unlock()
				writes = append(writes, took)
				return err
			})
		})
	}
	err = operation()
	operationTook := time.Since(begin)
	stopSending()
	running.Wait()
	elapsed := time.Since(begin)
	if err = errors.Join(err, firstError(failures...)); err != nil {
		return nil, err
	}
	cpuAfter, err := members.CPU()
	if err != nil {
		return nil, err
	}
	draining, stopDraining := context.WithTimeout(ctx, watchDrainTimeout)
	defer stopDraining()
	var delays []time.Duration
	for _, watch := range slices.Concat(watches...) {
		if err := watch.verify(draining); err != nil {
			return nil, fmt.Errorf("watch of %s: %w", watch.resource.prefix, err)
		}
		delays = append(delays, watch.delays...)
	}
	if len(writes) == 0 {
		return nil, errors.New("the operation finished before the first write")
	}
	sample := writeSample(writes, elapsed)
	sample[CPUPerOp] = (cpuAfter - cpuBefore).Seconds() * 1e6 / float64(len(writes))
	sample[WatchP99], sample[Took] = p99(delays), milliseconds(operationTook)
	sample[Refused] = 100 * float64(refused.Load()) / float64(refused.Load()+int64(len(writes)))
	return sample, nil
}

// awaitBackgroundWork waits until the members together use less than a fifth of a core, or until the
// timeout has passed.
func (c Cluster) awaitBackgroundWork(ctx context.Context, timeout time.Duration) error {
	const interval = 500 * time.Millisecond
	for begin := time.Now(); time.Since(begin) < timeout; {
		before, err := c.CPU()
		if err = errors.Join(err, sleep(ctx, min(interval, timeout))); err != nil {
			return err
		}
		if after, err := c.CPU(); err != nil || after-before < interval/5 {
			return err
		}
	}
	return nil
}

// awaitIdle waits, for at most Sizes.Rest, until the server has finished the background work that
// creating the objects has caused.
func awaitIdle(ctx context.Context, b *Bed) error {
	const checks, idlePercent = 15, 3
	interval := b.Sizes.Rest / checks
	for range checks {
		before, err := b.Cluster.CPU()
		if err = errors.Join(err, sleep(ctx, interval)); err != nil {
			return err
		}
		after, err := b.Cluster.CPU()
		if err != nil {
			return err
		}
		if after-before < interval*idlePercent/100 {
			break
		}
	}
	unix.Sync()
	return nil
}
