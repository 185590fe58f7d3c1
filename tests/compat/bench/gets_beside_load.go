package main

import (
	"context"
	"errors"
	"fmt"
	"math"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// getsBesidePuts reads one key so many times a second while clients put as fast as they can. The latencies
// are those of the gets, from the time each was due: who waits behind the puts is seen to wait. The puts
// come from a process of their own, as a get would otherwise wait for the other clients' turns in this one.
func getsBesidePuts(rate, clients int) func(context.Context, *Bed) (Sample, error) {
	return func(ctx context.Context, b *Bed) (Sample, error) {
		samples, err := callsBesidePuts(ctx, b, rate, clients, getTarget)
		if err != nil {
			return nil, err
		}
		return samples[0], nil
	}
}

// emptyCallsBesidePuts shows what of the same is gRPC's, the processors' and the client's part: every other
// call is an empty one.
func emptyCallsBesidePuts(rate, clients int) func(context.Context, *Bed) (Sample, error) {
	return func(ctx context.Context, b *Bed) (Sample, error) {
		samples, err := callsBesidePuts(ctx, b, rate, clients, getTarget, emptyCall)
		if err != nil {
			return nil, err
		}
		return floorOf(samples[0], samples[1]), nil
	}
}

func getTarget(ctx context.Context, client *clientv3.Client) error {
	_, err := client.Get(ctx, readTarget)
	return err
}

// callsBesidePuts makes calls of each kind in turn, for a window a kind.
func callsBesidePuts(ctx context.Context, b *Bed, rate, clients int,
	kinds ...func(context.Context, *clientv3.Client) error) ([]Sample, error) {
	client, err := b.Server.Connect(ctx)
	if err != nil {
		return nil, err
	}
	defer client.Close()
	first, err := client.Put(ctx, readTarget, "value")
	if err != nil {
		return nil, err
	}
	putters := b.Sizes.part(clients)
	load, stop := context.WithCancelCause(ctx)
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		_, err := calls(load, b, math.MaxInt32, putters, b.Sizes.part(clients/10),
			append([]string{"put"}, puts...))
		stop(fmt.Errorf("the background puts stopped: %w", err))
	}()
	defer func() { <-ended }()
	defer stop(nil)
	if err := awaitRevision(load, client, first.Header.Revision+int64(putters)); err != nil {
		return nil, err
	}
	took, err := steadily(load, rate, time.Duration(len(kinds))*b.Sizes.Window, len(kinds),
		func(kind int, _ time.Time) error { return kinds[kind](ctx, client) })
	var samples []Sample
	for _, ofKind := range took {
		samples = append(samples, latencies(ofKind))
	}
	return samples, errors.Join(err, context.Cause(load))
}

func awaitRevision(ctx context.Context, client *clientv3.Client, revision int64) error {
	clock := time.NewTicker(10 * time.Millisecond)
	defer clock.Stop()
	for {
		got, err := client.Get(ctx, readTarget)
		if err != nil || got.Header.Revision >= revision {
			return errors.Join(err, context.Cause(ctx))
		}
		<-clock.C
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
