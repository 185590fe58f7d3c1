package main

// This file stores the pods and events that the "lists" and "apiserver-start" workloads read.

import (
	"context"
	"hash/crc32"
	"math/rand/v2"
	"strings"

	"kvorum/tests/compat/bench/keyrange"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// An API server attaches up to eventsPerLease events to one lease, which lasts for an hour and a minute.
const (
	eventsPerLease    = 1000
	eventLeaseSeconds = 3660
)

// dataSet is a resource with the key and the checksum of each object's current value, so that the
// verification of a list takes little CPU time from the server.
type dataSet struct {
	*resource
	keys      []string
	checksums []uint32
	liveBytes int64 // of all keys and values
}

func newDataSet(kind resourceKind, count int) *dataSet {
	d := &dataSet{resource: newResource(kind, count, 0), keys: make([]string, count), checksums: make([]uint32, count)}
	for i := range count {
		value := d.Value(i, 0)
		d.keys[i], d.checksums[i] = d.Key(i), crc32.ChecksumIEEE(value)
		d.liveBytes += int64(len(d.keys[i]) + len(value))
	}
	return d
}

// shuffled returns the numbers of all objects in a random order, which depends only on the seed.
func (d *dataSet) shuffled(seed uint64) []int {
	return rand.New(rand.NewPCG(seed, 0)).Perm(len(d.keys))
}

// store creates all objects in random order.
func (d *dataSet) store(ctx context.Context, b *Bed) error {
	if d.kind == encodedEvents {
		return d.storeLeased(ctx, b)
	}
	_, err := d.writeEach(ctx, b.Cluster, d.shuffled(1))
	return err
}

// writeEach creates or updates the objects with one transaction each, and returns the changes in the same order.
func (d *dataSet) writeEach(ctx context.Context, members Cluster, order []int) ([]change, error) {
	changes := make([]change, len(order))
	_, err := writeBusily(ctx, ctx, members, len(order), func(client *clientv3.Client, n int) (err error) {
		changes[n], err = d.write(ctx, client, order[n])
		d.checksums[order[n]] = changes[n].checksum
		return err
	})
	return changes, err
}

// storeLeased creates most objects in batches, which is several times faster than single puts. It writes the
// last ones singly, because etcd would otherwise keep all batches in its in-memory Raft log.
func (d *dataSet) storeLeased(ctx context.Context, b *Bed) error {
	order := d.shuffled(1)
	leases := make([]clientv3.LeaseID, len(order)/eventsPerLease+1)
	err := forEach(ctx, b, len(leases), fillWorkers, func(client *clientv3.Client, i int) error {
		lease, err := client.Grant(ctx, eventLeaseSeconds)
		if err == nil {
			leases[i] = lease.ID
		}
		return err
	})
	if err != nil {
		return err
	}
	put := func(n int) clientv3.Op {
		return clientv3.OpPut(d.keys[order[n]], string(d.Value(order[n], 0)), clientv3.WithLease(leases[n/eventsPerLease]))
	}
	batched := len(order) - min(writesForSnapshot, len(order)/2)
	if err := putBatches(ctx, b, batched, put); err != nil {
		return err
	}
	return forEach(ctx, b, len(order)-batched, putWorkers, func(client *clientv3.Client, n int) error {
		_, err := client.Do(ctx, put(batched+n))
		return err
	})
}

// whole returns the range of all objects.
func (d *dataSet) whole() []keyrange.Range {
	return []keyrange.Range{{Prefix: d.prefix, Keys: d.keys, Checksums: d.checksums}}
}

// namespaces returns the range of each namespace.
func (d *dataSet) namespaces() []keyrange.Range {
	var ranges []keyrange.Range
	for first, end := 0, 0; first < len(d.keys); first = end {
		prefix := d.keys[first][:strings.LastIndexByte(d.keys[first], '/')+1]
		for end < len(d.keys) && strings.HasPrefix(d.keys[end], prefix) {
			end++
		}
		ranges = append(ranges, keyrange.Range{Prefix: prefix, Keys: d.keys[first:end], Checksums: d.checksums[first:end]})
	}
	return ranges
}
