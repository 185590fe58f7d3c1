package main

// The "lists" workloads measure the range reads and the watch catch-up of a Kubernetes API server, on
// one member with mTLS. README.md describes the method.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"path/filepath"
	"slices"
	"time"

	"kvorum/tests/compat/bench/keyrange"

	clientv3 "go.etcd.io/etcd/client/v3"
)

const (
	listsKeyword       = "lists"
	cachedListsKeyword = "lists-cached"

	// clientPageKeys is the page size of kubectl and of client-go's pager.
	clientPageKeys = 500

	loadTimeout = 10 * time.Minute
	readTimeout = 2 * time.Minute // of one pass over a data set

	// smallestMemoryLimit leaves room for the program itself if a data set is tiny.
	smallestMemoryLimit = 256 << 20
)

func listSessions(sizes Sizes) []Session {
	var sessions []Session
	for _, keyword := range []string{listsKeyword, cachedListsKeyword} {
		sessions = append(sessions,
			listSession(keyword, encodedPods, sizes.ListedPods,
				Workload{Name: "10000", Run: measureLists((*dataSet).whole, keyrange.InPagesOf(watchCachePageKeys))},
				Workload{Name: "500", Run: measureLists((*dataSet).whole, keyrange.InPagesOf(clientPageKeys))},
				Workload{Name: "first", Run: measureFirstList((*dataSet).whole)},
				Workload{Name: "catch-up", Run: watchCatchUp}), // It comes last, because it updates the pods.
			listSession(keyword, encodedEvents, sizes.ListedEvents,
				Workload{Name: "10000", Run: measureLists((*dataSet).whole, keyrange.InPagesOf(watchCachePageKeys))},
				Workload{Name: "stream", Run: measureLists((*dataSet).whole, keyrange.ByRangeStream)},
				Workload{Name: "namespace-10000", Run: measureLists((*dataSet).namespaces, keyrange.InPagesOf(watchCachePageKeys))},
				Workload{Name: "namespace-500", Run: measureLists((*dataSet).namespaces, keyrange.InPagesOf(clientPageKeys))},
				Workload{Name: "namespace-first", Run: measureFirstList((*dataSet).namespaces)}))
	}
	return sessions
}

// listSession returns a session that stores one data set, and then runs the phases on it.
func listSession(keyword string, kind resourceKind, count int, phases ...Workload) Session {
	prepare := func(b *Bed) error {
		b.listed = newDataSet(kind, count)
		if keyword == cachedListsKeyword {
			b.Server.limitMemoryIfKvorum(max(4*b.listed.liveBytes, smallestMemoryLimit))
		}
		return nil
	}
	var session Session
	for _, phase := range append([]Workload{{Name: "load", Run: loadDataSet}}, phases...) {
		name := string(kind) + "-" + phase.Name
		session = append(session, Workload{Name: keyword + "-" + name, Run: phase.Run, phase: name,
			keyword: keyword, members: 1, tls: true, prepare: prepare, independentPhases: true})
	}
	return session
}

// limitMemoryIfKvorum sets --memory-limit-bytes, which etcd lacks.
func (s *Server) limitMemoryIfKvorum(bytes int64) {
	if _, err := versionOf(context.Background(), side{"kvorum", s.binary}); err == nil {
		s.ownFlags = append(s.ownFlags, fmt.Sprintf("--memory-limit-bytes=%d", bytes))
	}
}

// loadDataSet stores the objects and waits for the background work. It then lists them once without
// measuring that list, so that the caches are in their steady state.
func loadDataSet(ctx context.Context, b *Bed) (Sample, error) {
	ctx, cancel := context.WithTimeout(ctx, loadTimeout)
	defer cancel()
	sample, err := b.measurePhase(ctx, func() (Sample, error) {
		return withUsage(b.Cluster, len(b.listed.keys), func() (Sample, error) {
			begin := time.Now()
			if err := b.listed.store(ctx, b); err != nil {
				return nil, err
			}
			sample := Sample{Took: milliseconds(time.Since(begin)), Logical: mebibytes(uint64(b.listed.liveBytes))}
			return sample, awaitIdle(ctx, b)
		})
	})
	if err != nil {
		return nil, err
	}
	if err := b.Server.addFootprint(sample); err != nil {
		return nil, err
	}
	client, err := b.Server.Connect(ctx)
	if err != nil {
		return nil, err
	}
	defer client.Close()
	return sample, b.listed.whole()[0].Verify(ctx, client, keyrange.InPagesOf(watchCachePageKeys))
}

// measureLists returns a phase that lists the ranges in turn. They must cover the data set.
func measureLists(rangesOf func(*dataSet) []keyrange.Range, read keyrange.Reader) func(context.Context, *Bed) (Sample, error) {
	return func(ctx context.Context, b *Bed) (Sample, error) {
		ranges := rangesOf(b.listed)
		sample, err := b.measurePasses(ctx, func(ctx context.Context, client *clientv3.Client) error {
			for _, r := range ranges {
				if err := r.Verify(ctx, client, read); err != nil {
					return err
				}
			}
			return nil
		})
		if err != nil {
			return nil, err
		}
		sample[Took] /= float64(len(ranges))
		return sample, nil
	}
}

// measureFirstList returns a phase that restarts the server, waits until it is idle, and lists the first range once.
func measureFirstList(rangesOf func(*dataSet) []keyrange.Range) func(context.Context, *Bed) (Sample, error) {
	return func(ctx context.Context, b *Bed) (Sample, error) {
		if _, err := restart(ctx, b); err != nil {
			return nil, err
		}
		if err := awaitIdle(ctx, b); err != nil {
			return nil, err
		}
		once, first := *b, rangesOf(b.listed)[0]
		once.Sizes.ListWindow = 0
		sample, err := once.measurePasses(ctx, func(ctx context.Context, client *clientv3.Client) error {
			return first.Verify(ctx, client, keyrange.InPagesOf(watchCachePageKeys))
		})
		if err == nil {
			sample[CPUPerOp] *= float64(len(b.listed.keys)) / float64(len(first.Keys))
		}
		return sample, err
	}
}

// measurePasses repeats `pass`, which reads each object once, until ListWindow has elapsed. The sample has
// the CPU time per object, the mean duration of a pass, and the server's footprint afterwards.
func (b *Bed) measurePasses(ctx context.Context, pass func(context.Context, *clientv3.Client) error) (Sample, error) {
	client, err := b.Server.Connect(ctx)
	if err != nil {
		return nil, err
	}
	defer client.Close()
	passes := 0.0
	sample, err := b.measurePhase(ctx, func() (Sample, error) {
		return withUsage(b.Cluster, len(b.listed.keys), func() (Sample, error) {
			begin := time.Now()
			for ; passes == 0 || time.Since(begin) < b.Sizes.ListWindow; passes++ {
				ctx, cancel := context.WithTimeout(ctx, readTimeout)
				err := pass(ctx, client)
				cancel()
				if err != nil {
					return nil, err
				}
			}
			return Sample{Took: milliseconds(time.Since(begin)) / passes}, nil
		})
	})
	if err != nil {
		return nil, err
	}
	sample[CPUPerOp] /= passes
	return sample, b.Server.addFootprint(sample)
}

// addFootprint adds the server's anonymous memory, and the size of its data directory without the WAL.
func (s *Server) addFootprint(sample Sample) error {
	anonymous, memoryErr := s.anonymousMiB()
	all, allErr := diskUse(s.dataDir())
	wal, walErr := diskUse(filepath.Join(s.dataDir(), "member", "wal"))
	sample[Anonymous], sample[Database] = anonymous, mebibytes(all)-mebibytes(wal)
	return errors.Join(memoryErr, allErr, walErr)
}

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
