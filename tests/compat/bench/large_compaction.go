package main

// This file measures what compactions cost the "large" cluster.

import (
	"context"
	"errors"
	"math"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// largeCompaction compares the throughput of closed-loop pod updates before and during a compaction of
// the whole history.
func largeCompaction(ctx context.Context, b *Bed) (Sample, error) {
	if b.large.Compacted {
		if err := writeHistory(ctx, b); err != nil {
			return nil, err
		}
	}
	// A member reads all values after its start, which would lower the baseline.
	if err := b.Cluster.awaitBackgroundWork(ctx, 100*b.Sizes.Rest); err != nil {
		return nil, err
	}
	b.large.Compacted = true
	if err := b.large.save(); err != nil {
		return nil, err
	}
	client, err := b.Server.Connect(ctx)
	if err != nil {
		return nil, err
	}
	defer client.Close()
	// One stream of updates runs throughout, so that neither measurement includes its start or its end.
	running, stop := context.WithCancel(ctx)
	defer stop()
	updated := make(chan error, 1)
	go func() {
		defer stop()
		_, err := updatePods(ctx, running, b, math.MaxInt)
		updated <- err
	}()
	throughput := func(operation func() error) (Sample, error) {
		before, begin := b.objects.pods.updates.Load(), time.Now()
		err := operation()
		took := time.Since(begin)
		return Sample{Took: milliseconds(took), OpsPerSecond: float64(b.objects.pods.updates.Load()-before) / took.Seconds()}, err
	}
	var baseline Sample
	sample, err := b.measurePhase(ctx, func() (Sample, error) {
		revision, err := currentRevision(ctx, client)
		if err = errors.Join(err, sleep(running, b.Sizes.Window)); err != nil { // The caches warm up.
			return nil, err
		}
		if baseline, err = throughput(func() error { return sleep(running, b.Sizes.LargeWindow) }); err != nil {
			return nil, err
		}
		b.announce("compacting")
		return throughput(func() error {
			_, err := client.Compact(running, revision, clientv3.WithCompactPhysical())
			return err
		})
	})
	stop()
	if err = errors.Join(<-updated, err); err != nil {
		return nil, err
	}
	if baseline[OpsPerSecond] > 0 {
		sample[ThroughputLoss] = 100 * (1 - sample[OpsPerSecond]/baseline[OpsPerSecond])
	}
	return sample, nil
}

// largeRecompaction measures a compaction that follows another, as in Kubernetes. It removes only the
// history of the traffic since then, and runs during that traffic.
func largeRecompaction(ctx context.Context, b *Bed) (Sample, error) {
	b.large.Compacted = true
	if err := b.large.save(); err != nil {
		return nil, err
	}
	client, err := b.Server.Connect(ctx)
	if err != nil {
		return nil, err
	}
	defer client.Close()
	compact := func(revision int64) error {
		_, err := client.Compact(ctx, revision, clientv3.WithCompactPhysical())
		return err
	}
	// The first compaction removes the earlier history, and the second one is the last to pay for it.
	for range 2 {
		written, err := b.objects.leases.write(ctx, client, 0)
		if err != nil {
			return nil, err
		}
		if err = errors.Join(compact(written.revision), b.Cluster.awaitBackgroundWork(ctx, 100*b.Sizes.Rest)); err != nil {
			return nil, err
		}
	}
	baseline, err := b.objects.duringTraffic(ctx, b.Cluster, func() error { return sleep(ctx, b.Sizes.LargeWindow) })
	if err != nil {
		return nil, err
	}
	revision, err := currentRevision(ctx, client)
	if err != nil {
		return nil, err
	}
	var took time.Duration
	sample, err := b.measurePhase(ctx, func() (Sample, error) {
		return b.objects.duringTraffic(ctx, b.Cluster, func() error {
			begin := time.Now()
			err := compact(revision)
			took = time.Since(begin)
			// The other members may finish later than the one that responds.
			return errors.Join(err, sleep(ctx, b.Sizes.Window))
		})
	})
	if err != nil {
		return nil, err
	}
	writes := sample[OpsPerSecond] * sample[Took] / 1e3
	sample[ExtraCPU] = max(0, sample[CPUPerOp]-baseline[CPUPerOp]) * writes / 1e6
	sample[Took] = milliseconds(took)
	return sample, nil
}
