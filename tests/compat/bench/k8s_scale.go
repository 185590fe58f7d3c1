package main

// The "k8s" workloads send the store traffic of a Kubernetes cluster with a given number of nodes.
// Writes are sent open-loop, and every latency is measured from the write's intended send time.

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"golang.org/x/sys/unix"
)

const (
	k8sKeyword = "k8s"

	nodeLeaseBytes    = 512
	nodeLeaseSeconds  = 10 // between two updates of a node's Lease
	podsPerNode       = 30
	podBytes          = 4 << 10
	podUpdateSeconds  = 1000 // between two updates of a pod: 0.1 % of the pods change each second
	apiServers        = 3
	restartingServer  = apiServers - 1 // It sends no writes, as if a load balancer had drained it.
	watchDrainTimeout = 2 * time.Minute

	// warmUpWrites exceeds the default --snapshot-count, so a snapshot follows the objects' creation.
	warmUpWrites = 11_000
)

func k8sSessions() []Session {
	var sessions []Session
	for _, nodes := range []int{5000, 15_000} {
		sessions = append(sessions,
			Session{{Name: fmt.Sprintf("k8s-%d", nodes), Run: k8sScale(nodes), keyword: k8sKeyword}})
	}
	return sessions
}

// k8sScale returns the workload for a number of nodes. An operation is one write, and its CPU time
// includes its share of the watches, the compaction and the list. Sizes.Fraction reduces the number
// of objects but not the write rate, so that a short test still has many events.
func k8sScale(nodes int) func(context.Context, *Bed) (Sample, error) {
	return func(ctx context.Context, b *Bed) (Sample, error) {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		stored := b.Sizes.part(nodes)
		cluster := k8sCluster{server: b.Server, window: b.Sizes.K8sWindow, resources: []*resource{
			newResource(randomLeases, stored, nodes/nodeLeaseSeconds),
			newResource(randomPods, stored*podsPerNode, nodes*podsPerNode/podUpdateSeconds),
		}}
		defer cluster.stop()
		if err := cluster.prepare(ctx, b); err != nil {
			return nil, err
		}
		sample, err := withUsage(b.Cluster, 1, func() (Sample, error) {
			return b.Server.withAnonymousPeak(func() (Sample, error) { return cluster.run(ctx) })
		})
		if err != nil {
			return nil, err
		}
		sample[CPUPerOp] /= float64(cluster.writes)
		return sample, nil
	}
}

// k8sCluster plays the API servers of a Kubernetes cluster.
type k8sCluster struct {
	server    *Server
	window    time.Duration
	resources []*resource
	watches   [apiServers][]*resourceWatch // by API server and resource
	restarted []*resourceWatch             // those of restartingServer after its restart
	writes    int
}

// prepare creates the objects and starts the watches.
func (c *k8sCluster) prepare(ctx context.Context, b *Bed) error {
	for _, r := range c.resources {
		if err := r.createInBatches(ctx, b); err != nil {
			return err
		}
	}
	if err := c.warmUp(ctx, b); err != nil {
		return err
	}
	for i := range c.watches {
		for _, r := range c.resources {
			watch, err := startWatch(ctx, c.server, r, false)
			if err != nil {
				return err
			}
			c.watches[i] = append(c.watches[i], watch)
		}
	}
	return awaitIdle(ctx, b)
}

// warmUp removes the effects of the bulk load from the server's memory. etcd keeps its last 5,000 Raft
// entries in memory, and would otherwise hold a second copy of all objects.
func (c *k8sCluster) warmUp(ctx context.Context, b *Bed) error {
	err := forEach(ctx, b, b.Sizes.part(warmUpWrites), updaters, func(client *clientv3.Client, _ int) error {
		return c.resources[0].updateNext(ctx, client, time.Now())
	})
	if err = errors.Join(err, c.server.Stop()); err != nil {
		return err
	}
	_, err = c.server.Start(ctx)
	return err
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

// run sends the writes for the length of the window. A compaction starts after a quarter of the
// window, and an API server restarts after half of it. run returns when both have finished and every
// watch has been verified.
func (c *k8sCluster) run(ctx context.Context) (Sample, error) {
	var running sync.WaitGroup
	writes := make([][]time.Duration, len(c.resources))
	failures := make([]error, len(c.resources))
	for i, r := range c.resources {
		running.Go(func() {
			var byServer [][]time.Duration
			byServer, failures[i] = steadily(ctx, r.writeRate, c.window, restartingServer,
				func(server int, due time.Time) error { return r.updateNext(ctx, c.watches[server][i].client, due) })
			writes[i] = slices.Concat(byServer...)
		})
	}
	var compactErr, restartErr error
	var restartTook time.Duration
	var steady Sample
	running.Go(func() {
		if steady, compactErr = c.measureSteadyState(ctx); compactErr == nil {
			compactErr = c.compact(ctx)
		}
	})
	running.Go(func() {
		if restartErr = sleep(ctx, c.window/2); restartErr == nil {
			begin := time.Now()
			restartErr = c.restartAPIServer(ctx)
			restartTook = time.Since(begin)
		}
	})
	running.Wait()
	if err := errors.Join(append(failures, compactErr, restartErr)...); err != nil {
		return nil, err
	}
	delays, err := c.verifyWatches(ctx)
	if err != nil {
		return nil, err
	}
	all := slices.Concat(writes...)
	c.writes = len(all)
	sample := latencies(all)
	maps.Copy(sample, steady)
	sample[OpsPerSecond] = float64(len(all)) / c.window.Seconds()
	sample[WatchP99], sample[Took] = p99(delays), milliseconds(restartTook)
	return sample, nil
}

// measureSteadyState waits for a quarter of the window, and returns the server's CPU usage and thread
// shares in that time.
func (c *k8sCluster) measureSteadyState(ctx context.Context) (Sample, error) {
	return c.server.withThreadShares(func() (Sample, error) {
		begin := time.Now()
		before, err := c.server.CPU()
		if err = errors.Join(err, sleep(ctx, c.window/4)); err != nil {
			return nil, err
		}
		after, err := c.server.CPU()
		return Sample{SteadyCPU: 100 * float64(after-before) / float64(time.Since(begin))}, err
	})()
}

// compact removes the history that every watch has received, and waits until it is deleted.
func (c *k8sCluster) compact(ctx context.Context) error {
	var revisions []int64
	for _, watch := range slices.Concat(c.watches[:]...) {
		revisions = append(revisions, watch.revision.Load())
	}
	_, err := c.watches[0][0].client.Compact(ctx, slices.Min(revisions), clientv3.WithCompactPhysical())
	return err
}

// restartAPIServer closes an API server's connections. It then lists and watches every resource again.
func (c *k8sCluster) restartAPIServer(ctx context.Context) error {
	for _, watch := range c.watches[restartingServer] {
		watch.stop()
	}
	for _, r := range c.resources {
		watch, err := startWatch(ctx, c.server, r, true)
		if err != nil {
			return err
		}
		c.restarted = append(c.restarted, watch)
	}
	return nil
}

// verifyWatches checks each watch's events against the acknowledged writes, and returns their delays.
func (c *k8sCluster) verifyWatches(ctx context.Context) ([]time.Duration, error) {
	ctx, cancel := context.WithTimeout(ctx, watchDrainTimeout)
	defer cancel()
	var delays []time.Duration
	for _, watch := range c.allWatches() {
		interrupted := slices.Contains(c.watches[restartingServer], watch)
		if err := watch.verify(ctx, interrupted); err != nil {
			return nil, fmt.Errorf("watch of %s: %w", watch.resource.prefix, err)
		}
		delays = append(delays, watch.delays...)
	}
	return delays, nil
}

func (c *k8sCluster) allWatches() []*resourceWatch {
	return append(slices.Concat(c.watches[:]...), c.restarted...)
}

func (c *k8sCluster) stop() {
	for _, watch := range c.allWatches() {
		watch.stop()
	}
}
