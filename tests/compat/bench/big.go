package main

import (
	"context"
	"fmt"
	"syscall"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// A store as large as no etcd is run with: how long it takes to start on, how much memory, and whether
// those who page through it notice a compaction or a backup. Of kvorum alone, and only if asked for: a
// round takes up to twenty minutes, and etcd's own advice ends at 8 GiB.
func bigSession() Session {
	return Session{
		{Name: "big-fill", Run: withIndex(bigFill), big: true},
		{Name: "big-pages", Run: withIndex(bigPages), big: true},
		{Name: "big-compaction", Run: withIndex(bigCompaction), big: true},
		{Name: "big-snapshot", Run: withIndex(bigSnapshot), big: true},
		{Name: "big-restart", Run: withIndex(bigRestart(stop)), big: true},
		{Name: "big-restart-killed", Run: withIndex(bigRestart(killBehindPuts)), big: true},
		{Name: "big-disk", Run: withIndex(diskPages), big: true},
	}
}

const (
	usualQuota = 8 << 30
	bigQuota   = 64 << 30
	pageKeys   = 500
)

func (s Session) big() bool { return s[0].big }

func (s Session) quotaBytes() int64 {
	if s.big() {
		return bigQuota
	}
	return usualQuota
}

// sides are those of the two that the session runs on. `named` is true if --servers has selected them.
func (s Session) sides(both []side, named bool) []side {
	if !s.big() && !s[0].own && (named || !s[0].kvorumByDefault) {
		return both
	}
	var kvorum []side
	for _, side := range both {
		if side.name == "kvorum" {
			kvorum = append(kvorum, side)
		}
	}
	return kvorum
}

// withIndex gives the workload the big sizes, and says what memory was used beside the index. The index
// counts as it is at the workload's end, so what it was larger before is held against the rest.
func withIndex(run func(context.Context, *Bed) (Sample, error)) func(context.Context, *Bed) (Sample, error) {
	return func(ctx context.Context, b *Bed) (Sample, error) {
		bed := *b
		bed.Sizes.ValueBytes = b.Sizes.LargeValues
		bed.Sizes.Keys = int(b.Sizes.BigBytes / int64(b.Sizes.LargeValues))
		// No more than a tenth of a smaller store: a page of nothing but strewn rows is another matter.
		bed.Sizes.Superseded = min(b.Sizes.BigSuperseded, bed.Sizes.Keys/10)
		sample, err := run(ctx, &bed)
		if err != nil {
			return nil, err
		}
		indexMiB, err := b.Server.indexMiB(ctx)
		if err != nil {
			return nil, err
		}
		sample[BesideIndex] = sample[PeakMemory] - indexMiB
		return sample, nil
	}
}

// indexMiB asks the server for what its index takes.
func (s *Server) indexMiB(ctx context.Context) (float64, error) {
	bytes, err := s.gauge(ctx, "kvorum_mvcc_index_bytes")
	return bytes / (1 << 20), err
}

func bigFill(ctx context.Context, b *Bed) (Sample, error) {
	if err := checkRoom(b.Server.dir, b.Sizes.BigBytes); err != nil {
		return nil, err
	}
	return withUsage(b.Cluster, b.Sizes.Keys, func() (Sample, error) {
		begin := time.Now()
		err := fill(ctx, b)
		took := time.Since(begin)
		return Sample{Took: milliseconds(took), OpsPerSecond: float64(b.Sizes.Keys) / took.Seconds()}, err
	})
}

// checkRoom wants room for the values, once more half of them for what is being rewritten or pinned, and
// for the log.
func checkRoom(dir string, valueBytes int64) error {
	var disk syscall.Statfs_t
	if err := syscall.Statfs(dir, &disk); err != nil {
		return err
	}
	needed := valueBytes + valueBytes/2 + 4<<30
	if free := int64(disk.Bavail) * disk.Bsize; free < needed {
		return fmt.Errorf("%s has %d GiB free, but %d GiB are required", dir, free>>30, needed>>30)
	}
	return nil
}

// bigPages is what pages take with nothing else to do.
func bigPages(ctx context.Context, b *Bed) (Sample, error) {
	return besidePages(ctx, b, func(*clientv3.Client) error { return nil })
}

// bigCompaction drops revisions of keys all over the store.
func bigCompaction(ctx context.Context, b *Bed) (Sample, error) {
	if err := scatter(ctx, b, b.Sizes.Superseded); err != nil {
		return nil, err
	}
	return besidePages(ctx, b, func(client *clientv3.Client) error {
		response, err := client.Get(ctx, storeKey(0), clientv3.WithCountOnly())
		if err == nil {
			_, err = client.Compact(ctx, response.Header.Revision, clientv3.WithCompactPhysical())
		}
		return err
	})
}

// scatter overwrites keys all over the store.
func scatter(ctx context.Context, b *Bed, count int) error {
	const stride = 1_000_003 // a prime: no key comes twice in one transaction
	values := newRandomValues(b.Sizes.ValueBytes)
	return putBatches(ctx, b, count, func(i int) clientv3.Op {
		return clientv3.OpPut(storeKey(i*stride%b.Sizes.Keys), values.at(i+1))
	})
}

func bigSnapshot(ctx context.Context, b *Bed) (Sample, error) {
	return besidePages(ctx, b, func(*clientv3.Client) error { return drainSnapshot(ctx, b) })
}

func stop(_ context.Context, b *Bed) error { return b.Server.Stop() }

// killBehindPuts leaves the server no time to write out what it was last told.
func killBehindPuts(ctx context.Context, b *Bed) error {
	if err := scatter(ctx, b, b.Sizes.Superseded/10); err != nil {
		return err
	}
	b.Server.Kill()
	return nil
}

// bigRestart counts from the start of the process to its first answer.
func bigRestart(end func(context.Context, *Bed) error) func(context.Context, *Bed) (Sample, error) {
	return func(ctx context.Context, b *Bed) (Sample, error) {
		if err := end(ctx, b); err != nil {
			return nil, err
		}
		took, err := b.Server.Start(ctx)
		if err != nil {
			return nil, err
		}
		if err := b.Server.expectKeys(ctx, "store/", b.Sizes.Keys); err != nil {
			return nil, err
		}
		peakMiB, err := b.Server.PeakMiB()
		return Sample{Took: milliseconds(took), PeakMemory: peakMiB}, err
	}
}

// expectKeys returns an error unless the server has this number of keys under the prefix.
func (s *Server) expectKeys(ctx context.Context, prefix string, keys int) error {
	client, err := s.Connect(ctx)
	if err != nil {
		return err
	}
	defer client.Close()
	response, err := client.Get(ctx, prefix, clientv3.WithPrefix(), clientv3.WithCountOnly())
	if err == nil && response.Count != int64(keys) {
		err = fmt.Errorf("%s has %d keys under %s, expected %d", s.name, response.Count, prefix, keys)
	}
	return err
}
