package main

// This file measures a watch with previous values that starts at an old revision.

import (
	"cmp"
	"context"
	"fmt"
	"hash/crc32"
	"slices"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// replacement is an update, with the checksum of the value that it replaced.
type replacement struct {
	change
	previousChecksum uint32
}

// watchCatchUp updates every object once, in random order, and then measures watches of those updates.
func watchCatchUp(ctx context.Context, b *Bed) (Sample, error) {
	updates, err := b.listed.updateAll(ctx, b.Cluster)
	if err != nil {
		return nil, err
	}
	if err := awaitIdle(ctx, b); err != nil {
		return nil, err
	}
	return b.measurePasses(ctx, func(ctx context.Context, client *clientv3.Client) error {
		return expectUpdates(ctx, client, b.listed.prefix, updates)
	})
}

// updateAll updates every object once, and returns the updates in revision order.
func (d *dataSet) updateAll(ctx context.Context, members Cluster) ([]replacement, error) {
	ctx, cancel := context.WithTimeout(ctx, loadTimeout)
	defer cancel()
	order, previous := d.shuffled(2), slices.Clone(d.checksums)
	changes, err := d.writeEach(ctx, members, order)
	if err != nil {
		return nil, err
	}
	updates := make([]replacement, len(order))
	for n, object := range order {
		updates[n] = replacement{changes[n], previous[object]}
	}
	slices.SortFunc(updates, func(a, b replacement) int { return cmp.Compare(a.revision, b.revision) })
	return updates, nil
}

// expectUpdates watches from the first update, and returns an error unless it receives exactly these updates.
func expectUpdates(ctx context.Context, client *clientv3.Client, prefix string, want []replacement) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	received := 0
	for response := range client.Watch(ctx, prefix, clientv3.WithPrefix(), clientv3.WithRev(want[0].revision), clientv3.WithPrevKV()) {
		if err := response.Err(); err != nil {
			return err
		}
		for _, event := range response.Events {
			kv, previous := event.Kv, event.PrevKv
			got := replacement{change{kv.ModRevision, string(kv.Key), previous.GetModRevision(), crc32.ChecksumIEEE(kv.Value)},
				crc32.ChecksumIEEE(previous.GetValue())}
			if received == len(want) || got != want[received] {
				return fmt.Errorf("unexpected event %+v at position %d of the watch", got, received)
			}
			received++
		}
		if received == len(want) {
			return nil
		}
	}
	return fmt.Errorf("the watch was closed after %d of %d events: %v", received, len(want), ctx.Err())
}
