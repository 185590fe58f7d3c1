package main

import (
	"context"
	"fmt"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// besidePages pages through all keys, again and again, while operation runs, and at least for the
// window. The latencies are those of the pages.
func besidePages(ctx context.Context, b *Bed, operation func(*clientv3.Client) error) (Sample, error) {
	client, err := b.Server.Connect(ctx)
	if err != nil {
		return nil, err
	}
	defer client.Close()
	return withUsage(b.Cluster, 1, func() (Sample, error) {
		begin := time.Now()
		var took time.Duration
		finished := make(chan error, 1)
		go func() {
			err := operation(client)
			took = time.Since(begin)
			finished <- err
		}()
		pages, err := readPages(ctx, b, client, finished)
		if err != nil {
			return nil, err
		}
		sample := latencies(pages)
		sample[OpsPerSecond] = float64(len(pages)) / time.Since(begin).Seconds()
		sample[Took] = milliseconds(took)
		return sample, nil
	})
}

// readPages returns when finished has told of an end and the window has passed.
func readPages(ctx context.Context, b *Bed, client *clientv3.Client, finished <-chan error) ([]time.Duration, error) {
	var took []time.Duration
	begin, next := time.Now(), storeKey(0)
	for running := true; running || time.Since(begin) < b.Sizes.Window; {
		select {
		case err := <-finished:
			if err != nil {
				return nil, err
			}
			running = false
		default:
		}
		pageBegin := time.Now()
		page, err := client.Get(ctx, next, clientv3.WithRange(storeEnd), clientv3.WithLimit(pageKeys))
		if err != nil {
			return nil, err
		}
		took = append(took, time.Since(pageBegin))
		if len(page.Kvs) == 0 || page.More && len(page.Kvs) != pageKeys {
			return nil, fmt.Errorf("unexpected page of %d keys starting at %s", len(page.Kvs), next)
		}
		if next = storeKey(0); page.More {
			next = string(page.Kvs[len(page.Kvs)-1].Key) + "\x00"
		}
	}
	return took, nil
}

var storeEnd = clientv3.GetPrefixRangeEnd("store/")
