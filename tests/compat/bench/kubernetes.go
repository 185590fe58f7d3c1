package main

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// An API server does this all day, on objects of 2 KiB.
const (
	objects     = 10_000
	objectBytes = 2 << 10
	updaters    = 100
)

// guardedUpdates changes objects as an API server does: only if they are as they were last seen.
func guardedUpdates(ctx context.Context, b *Bed) (Sample, error) {
	bed := *b
	workers := b.Sizes.part(updaters)
	count := b.Sizes.part(objects)
	bed.Sizes.Keys, bed.Sizes.ValueBytes = count, objectBytes
	if err := fill(ctx, &bed); err != nil {
		return nil, err
	}
	value := string(make([]byte, objectBytes))
	revisions := make([]int64, count)
	total := b.Sizes.ManyClients / 4
	return withUsage(b.Cluster, total, func() (Sample, error) {
		begin := time.Now()
		err := forEach(ctx, b, workers, workers, func(client *clientv3.Client, worker int) error {
			for i := worker; i < total; i += workers {
				object := i%count/workers*workers + worker // each has one updater
				if err := update(ctx, client, storeKey(object), value, &revisions[object]); err != nil {
					return err
				}
			}
			return nil
		})
		return Sample{OpsPerSecond: float64(total) / time.Since(begin).Seconds()}, err
	})
}

func update(ctx context.Context, client *clientv3.Client, key, value string, revision *int64) error {
	for range 2 {
		response, err := client.Txn(ctx).If(clientv3.Compare(clientv3.ModRevision(key), "=", *revision)).
			Then(clientv3.OpPut(key, value)).Else(clientv3.OpGet(key)).Commit()
		if err != nil {
			return err
		}
		if response.Succeeded {
			*revision = response.Header.Revision
			return nil
		}
		*revision = response.Responses[0].GetResponseRange().Kvs[0].ModRevision
	}
	return fmt.Errorf("%s was modified concurrently", key)
}

// pages reads all objects by pages of 500, again and again. It counts on guardedUpdates.
func pages(ctx context.Context, b *Bed) (Sample, error) {
	client, err := b.Server.Connect(ctx)
	if err != nil {
		return nil, err
	}
	defer client.Close()
	var count int
	sample, err := withUsage(b.Cluster, 1, func() (Sample, error) {
		finished := make(chan error, 1)
		finished <- nil
		took, err := readPages(ctx, b, client, finished)
		count = len(took)
		return latencies(took), err
	})
	if err == nil {
		sample[CPUPerOp] /= float64(count)
	}
	return sample, err
}

// watchers has so many streams with so many watches each, all of the same prefixes in turn, and puts that
// each of them hears of. The CPU time is that of an event that was sent, and its share of the put.
func watchers(streams, watches, prefixes int, stalled bool) func(context.Context, *Bed) (Sample, error) {
	return watchersOnConnections(1, 1, streams, watches, prefixes, stalled)
}

// watchersOnConnections is like watchers, but distributes the streams over several connections, and
// has several puts in flight.
func watchersOnConnections(connections, writers, streams, watches, prefixes int,
	stalled bool) func(context.Context, *Bed) (Sample, error) {
	return func(ctx context.Context, b *Bed) (Sample, error) {
		streams, watches, prefixes := b.Sizes.part(streams), b.Sizes.part(watches), b.Sizes.part(prefixes)
		ctx, stop := context.WithCancel(ctx)
		defer stop()
		var clients []*clientv3.Client
		for range b.Sizes.part(connections) {
			client, err := b.Server.Connect(ctx)
			if err != nil {
				return nil, err
			}
			defer client.Close()
			clients = append(clients, client)
		}
		client := clients[0]
		var heard atomic.Int64
		for i := range streams {
			own := streamContext(ctx, i)
			for j := range watches {
				prefix := fmt.Sprintf("watched/%03d/", (i*watches+j)%prefixes)
				events := clients[i%len(clients)].Watch(own, prefix, clientv3.WithPrefix(), clientv3.WithCreatedNotify())
				if response := <-events; !response.Created {
					return nil, fmt.Errorf("watch %d of stream %d: %w", j, i, response.Err())
				}
				go func() {
					for response := range events {
						heard.Add(int64(len(response.Events)))
					}
				}()
			}
		}
		if stalled {
			if err := stall(ctx, b, client); err != nil {
				return nil, err
			}
		}
		each := int64(streams * watches / prefixes)
		puts := max(b.Sizes.ManyClients/4/int(each), 50)
		expected := each * int64(puts)
		return withUsage(b.Cluster, int(expected), func() (Sample, error) {
			begin := time.Now()
			err := forEach(ctx, b, puts, writers, func(_ *clientv3.Client, i int) error {
				_, err := client.Put(ctx, fmt.Sprintf("watched/%03d/key", i%prefixes), string(make([]byte, 256)))
				return err
			})
			if err != nil {
				return nil, err
			}
			for heard.Load() < expected {
				if time.Since(begin) > time.Minute {
					return nil, fmt.Errorf("received %d events, expected %d", heard.Load(), expected)
				}
				<-time.After(time.Millisecond)
			}
			return Sample{OpsPerSecond: float64(expected) / time.Since(begin).Seconds()}, nil
		})
	}
}
