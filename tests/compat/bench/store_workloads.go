package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

const (
	fillBatch   = 100 // puts in a transaction; the servers allow 128 operations
	fillWorkers = 16
	putWorkers  = 256
)

func storeKey(i int) string { return fmt.Sprintf("store/%09d", i) }

// list reads all keys in one request. It fills the store first, for itself and those after it.
func list(ctx context.Context, b *Bed) (Sample, error) {
	if err := fill(ctx, b); err != nil {
		return nil, err
	}
	client, err := b.Server.Connect(ctx)
	if err != nil {
		return nil, err
	}
	defer client.Close()
	return withUsage(b.Cluster, b.Sizes.Lists, func() (Sample, error) {
		var took []time.Duration
		for range b.Sizes.Lists {
			begin := time.Now()
			response, err := client.Get(ctx, "", clientv3.WithPrefix())
			if err != nil {
				return nil, err
			}
			took = append(took, time.Since(begin))
			if len(response.Kvs) != b.Sizes.Keys {
				return nil, fmt.Errorf("the range read returned %d keys, expected %d", len(response.Kvs), b.Sizes.Keys)
			}
		}
		return latencies(took), nil
	})
}

// compaction drops the superseded revisions, and the call returns when they are off the disk.
func compaction(ctx context.Context, b *Bed) (Sample, error) {
	if err := supersede(ctx, b); err != nil {
		return nil, err
	}
	return besidePuts(ctx, b, func(client *clientv3.Client) error {
		response, err := client.Get(ctx, storeKey(0), clientv3.WithCountOnly())
		if err == nil {
			_, err = client.Compact(ctx, response.Header.Revision, clientv3.WithCompactPhysical())
		}
		return err
	})
}

func defragmentation(ctx context.Context, b *Bed) (Sample, error) {
	return besidePuts(ctx, b, func(client *clientv3.Client) error {
		_, err := client.Defragment(ctx, b.Server.Addr())
		return err
	})
}

// restart counts from the start of the process to its first answer. The time to stop is not counted.
func restart(ctx context.Context, b *Bed) (Sample, error) {
	if err := b.Server.Stop(); err != nil {
		return nil, err
	}
	took, err := b.Server.Start(ctx)
	if err != nil {
		return nil, err
	}
	cpu, err := b.Server.CPU()
	if err != nil {
		return nil, err
	}
	peakMiB, err := b.Server.PeakMiB()
	return Sample{Took: milliseconds(took), CPUPerOp: cpu.Seconds() * 1e6, PeakMemory: peakMiB}, err
}

// fill stores incompressible values, because only kvorum compresses its files.
func fill(ctx context.Context, b *Bed) error {
	values := newRandomValues(b.Sizes.ValueBytes)
	return putBatches(ctx, b, b.Sizes.Keys, func(i int) clientv3.Op {
		return clientv3.OpPut(storeKey(i), values.at(i))
	})
}

// putBatches makes count puts, fillBatch of them in a transaction, about in order.
func putBatches(ctx context.Context, b *Bed, count int, put func(int) clientv3.Op) error {
	batches := (count + fillBatch - 1) / fillBatch
	return forEach(ctx, b, batches, fillWorkers, func(client *clientv3.Client, batch int) error {
		var ops []clientv3.Op
		for i := batch * fillBatch; i < min((batch+1)*fillBatch, count); i++ {
			ops = append(ops, put(i))
		}
		_, err := client.Txn(ctx).Then(ops...).Commit()
		return err
	})
}

// supersede overwrites keys spread over the whole store, one revision each.
func supersede(ctx context.Context, b *Bed) error {
	values := newRandomValues(b.Sizes.ValueBytes)
	step := max(1, b.Sizes.Keys/b.Sizes.Superseded)
	return forEach(ctx, b, b.Sizes.Superseded, putWorkers, func(client *clientv3.Client, i int) error {
		_, err := client.Put(ctx, storeKey(i*step%b.Sizes.Keys), values.at(i))
		return err
	})
}

// forEach calls do with each of [0, count), on several workers of one connection, until one fails.
func forEach(ctx context.Context, b *Bed, count, workers int, do func(*clientv3.Client, int) error) error {
	client, err := b.Server.Connect(ctx)
	if err != nil {
		return err
	}
	defer client.Close()
	var next atomic.Int64
	var failure atomic.Pointer[error]
	var running sync.WaitGroup
	for range workers {
		running.Go(func() {
			for i := int(next.Add(1)) - 1; i < count && failure.Load() == nil; i = int(next.Add(1)) - 1 {
				if err := do(client, i); err != nil {
					failure.CompareAndSwap(nil, &err)
				}
			}
		})
	}
	running.Wait()
	if err := failure.Load(); err != nil {
		return *err
	}
	return nil
}

// randomValues are pieces of one random text: neighbours have nothing in common that a compressor of
// blocks could find, and making one costs nothing.
type randomValues struct {
	text   string
	length int
}

func newRandomValues(length int) randomValues {
	source := rand.NewChaCha8([32]byte{1})
	text := make([]byte, 1<<20+length)
	source.Read(text)
	return randomValues{string(text), length}
}

func (v randomValues) at(i int) string {
	const stride = 99_991 // a prime: pieces overlap only those far away
	begin := i * stride % (len(v.text) - v.length)
	return v.text[begin : begin+v.length]
}

// A put that has not succeeded by then fails the workload.
const putPatience = time.Minute

// besidePuts runs operation beside a steady stream of puts, and then as long a stream without it. The
// latencies are those of the puts beside it, the CPU time is what operation cost beyond the puts.
func besidePuts(ctx context.Context, b *Bed, operation func(*clientv3.Client) error) (Sample, error) {
	client, err := b.Server.Connect(ctx)
	if err != nil {
		return nil, err
	}
	defer client.Close()
	stream := putStream{client: client, sizes: b.Sizes}
	var took time.Duration
	beside, err := measuredStream(ctx, b, &stream, b.Sizes.Window, func() error {
		begin := time.Now()
		err := operation(client)
		took = time.Since(begin)
		return err
	})
	if err != nil {
		return nil, err
	}
	alone, err := measuredStream(ctx, b, &stream, stream.lasted, nil)
	if err != nil {
		return nil, err
	}
	beside[CPUPerOp] = max(0, beside[CPUPerOp]-alone[CPUPerOp])
	beside[Took] = milliseconds(took)
	beside[Pause] = beside[Slowest] - alone[Slowest]
	return beside, nil
}

func measuredStream(ctx context.Context, b *Bed, stream *putStream, atLeast time.Duration,
	meanwhile func() error) (Sample, error) {
	return withUsage(b.Cluster, 1, func() (Sample, error) {
		puts, err := stream.run(ctx, atLeast, meanwhile)
		if err != nil {
			return nil, err
		}
		sample := latencies(puts)
		sample[OpsPerSecond] = float64(len(puts)) / stream.lasted.Seconds()
		return sample, nil
	})
}

// putStream overwrites keys of the store, each put at its due time, no matter whether those before it
// have returned: a pause is met by all puts that fall due in it, as with independent clients.
type putStream struct {
	client *clientv3.Client
	sizes  Sizes
	values randomValues
	lasted time.Duration // of the last run, to its last answer

	running   sync.WaitGroup
	mu        sync.Mutex
	latencies []time.Duration
	failures  []error
}

// run puts for the time given, and on until meanwhile, if there is one, has returned. Latencies count
// from the due time.
func (p *putStream) run(ctx context.Context, atLeast time.Duration,
	meanwhile func() error) ([]time.Duration, error) {
	p.latencies, p.failures = nil, nil
	p.values = newRandomValues(p.sizes.ValueBytes)
	finished := make(chan error, 1)
	if meanwhile == nil {
		finished <- nil
	} else {
		go func() { finished <- meanwhile() }()
	}
	begin := time.Now()
	interval := time.Second / time.Duration(p.sizes.PutRate)
	clock := time.NewTicker(interval)
	defer clock.Stop()
	due := begin
	var err error
	for pending := true; pending || time.Since(begin) < atLeast; {
		select {
		case err = <-finished:
			pending = false
		case <-clock.C: // which leaves out what a busy machine was late for; the due times do not
			for ; !due.After(time.Now()); due = due.Add(interval) {
				thisDue := due
				p.running.Go(func() { p.put(ctx, thisDue) })
			}
		}
	}
	p.running.Wait()
	p.lasted = time.Since(begin)
	return p.latencies, errors.Join(append(p.failures, err)...)
}

// put tries again when the server gives up on it, as it does when it pauses for longer than its own
// patience: whoever needs the key written has to wait for the end of the pause all the same.
func (p *putStream) put(ctx context.Context, due time.Time) {
	i := rand.IntN(p.sizes.Keys)
	key, value := storeKey(i), p.values.at(i)
	_, err := p.client.Put(ctx, key, value)
	for err != nil && ctx.Err() == nil && time.Since(due) < putPatience {
		_, err = p.client.Put(ctx, key, value)
	}
	latency := time.Since(due)
	p.mu.Lock()
	defer p.mu.Unlock()
	p.latencies = append(p.latencies, latency)
	if err != nil && len(p.failures) == 0 {
		p.failures = append(p.failures, err)
	}
}
