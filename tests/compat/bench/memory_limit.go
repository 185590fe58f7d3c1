package main

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// withinLimit starts kvorum anew with --memory-limit-bytes and gives it the loads that take most memory:
// watches, many large puts at once, lists of everything. Puts and lists may be refused, as "too many
// requests" and in no other way.
func withinLimit(mib int) func(context.Context, *Bed) (Sample, error) {
	return func(ctx context.Context, b *Bed) (Sample, error) {
		if err := b.Server.Stop(); err != nil {
			return nil, err
		}
		b.Server.ownFlags = []string{fmt.Sprintf("--memory-limit-bytes=%d", mib<<20)}
		if _, err := b.Server.Start(ctx); err != nil {
			return nil, err
		}
		if err := fillFew(ctx, b); err != nil {
			return nil, err
		}
		if _, err := watchers(1000, 10, 100, true)(ctx, b); err != nil {
			return nil, err
		}
		put := func(bytes int) clientv3.Op { return clientv3.OpPut("large", string(make([]byte, bytes))) }
		var calls, refused atomic.Int64
		for _, load := range []struct {
			clients int
			call    clientv3.Op
		}{
			{8, clientv3.OpGet("store/", clientv3.WithPrefix())},
			{1000, put(100 << 10)},
			{300, put(1400 << 10)},
		} {
			clients := b.Sizes.part(load.clients)
			err := forEach(ctx, b, 3*clients, clients, func(client *clientv3.Client, _ int) error {
				calls.Add(1)
				_, err := client.Do(ctx, load.call)
				if errors.Is(err, rpctypes.ErrTooManyRequests) {
					refused.Add(1)
					return nil
				}
				return err
			})
			if err != nil {
				return nil, err
			}
		}
		peakMiB, err := b.Server.PeakMiB()
		return Sample{PeakMemory: peakMiB, Refused: 100 * float64(refused.Load()) / float64(calls.Load())}, err
	}
}
