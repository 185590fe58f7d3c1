package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// residentOf rests once the work is done, and says what the server then holds.
func residentOf(work func(context.Context, *Bed) error) func(context.Context, *Bed) (Sample, error) {
	return func(ctx context.Context, b *Bed) (Sample, error) {
		if err := work(ctx, b); err != nil {
			return nil, err
		}
		if err := sleep(ctx, b.Sizes.Rest); err != nil {
			return nil, err
		}
		mib, err := b.Server.ResidentMiB()
		return Sample{Resident: mib}, err
	}
}

// sleep waits for the duration, and returns an error if ctx is done first.
func sleep(ctx context.Context, duration time.Duration) error {
	select {
	case <-time.After(duration):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// residentAfterLists also says how much of the lists' memory the server has not given back.
func residentAfterLists(ctx context.Context, b *Bed) (Sample, error) {
	before, err := b.Server.ResidentMiB()
	if err != nil {
		return nil, err
	}
	sample, err := residentOf(listAll)(ctx, b)
	if err == nil {
		sample[Retained] = 100 * (sample[Resident]/before - 1)
	}
	return sample, err
}

func nothing(context.Context, *Bed) error { return nil }

func fillFew(ctx context.Context, b *Bed) error  { return fillKeys(ctx, b, b.Sizes.FewKeys) }
func fillMany(ctx context.Context, b *Bed) error { return fillKeys(ctx, b, b.Sizes.ManyKeys) }

func fillKeys(ctx context.Context, b *Bed, keys int) error {
	bed := *b
	bed.Sizes.Keys, bed.Sizes.ValueBytes = keys, 512
	return fill(ctx, &bed)
}

// listAll reads all keys at once, and then by a stream.
func listAll(ctx context.Context, b *Bed) error {
	client, err := b.Server.Connect(ctx)
	if err != nil {
		return err
	}
	defer client.Close()
	whole, err := client.Get(ctx, "store/", clientv3.WithPrefix())
	if err != nil {
		return err
	}
	streamed, err := listByStream(ctx, client)
	if err == nil && streamed != len(whole.Kvs) {
		err = fmt.Errorf("RangeStream returned %d keys and Range returned %d", streamed, len(whole.Kvs))
	}
	return err
}

func ignoreEOF(err error) error {
	if errors.Is(err, io.EOF) {
		return nil
	}
	return err
}
