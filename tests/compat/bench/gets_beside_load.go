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
	return callsBesidePuts(rate, clients, func(ctx context.Context, client *clientv3.Client) error {
		_, err := client.Get(ctx, readTarget)
		return err
	})
}

// emptyCallsBesidePuts shows what of the same is gRPC's, the processors' and the client's part.
func emptyCallsBesidePuts(rate, clients int) func(context.Context, *Bed) (Sample, error) {
	return callsBesidePuts(rate, clients, emptyCall)
}

func callsBesidePuts(rate, clients int,
	call func(context.Context, *clientv3.Client) error) func(context.Context, *Bed) (Sample, error) {
	return func(ctx context.Context, b *Bed) (Sample, error) {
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
			stop(fmt.Errorf("the puts beside it ended: %w", err))
		}()
		defer func() { <-ended }()
		defer stop(nil)
		if err := awaitRevision(load, client, first.Header.Revision+int64(putters)); err != nil {
			return nil, err
		}
		took, err := steadily(load, rate, b.Sizes.Window, func() error { return call(ctx, client) })
		return latencies(took), errors.Join(err, context.Cause(load))
	}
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

// steadily calls do at each due time, whether or not the calls before have returned.
func steadily(ctx context.Context, rate int, window time.Duration, do func() error) ([]time.Duration, error) {
	var running sync.WaitGroup
	var mu sync.Mutex
	var took []time.Duration
	var failure error
	interval := time.Second / time.Duration(rate)
	clock := time.NewTicker(interval)
	defer clock.Stop()
	begin := time.Now()
	for due := begin; time.Since(begin) < window && ctx.Err() == nil; <-clock.C {
		for ; !due.After(time.Now()); due = due.Add(interval) {
			thisDue := due
			running.Go(func() {
				err := do()
				latency := time.Since(thisDue)
				mu.Lock()
				defer mu.Unlock()
				took = append(took, latency)
				failure = errors.Join(failure, err)
			})
		}
	}
	running.Wait()
	return took, failure
}
