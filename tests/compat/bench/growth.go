package main

import (
	"context"
	"fmt"
	"slices"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// Axis is what there is more and more of, while the rest stays.
type Axis string

const (
	Keys    Axis = "keys"
	Clients Axis = "clients"
	Watches Axis = "watches of a key"
	Bytes   Axis = "bytes of a value"
)

// Point places a workload in the plot: what one call costs, with so many of the axis.
type Point struct {
	Axis Axis
	Call string
	At   int
}

// growthSessions show how the cost of a call grows. They run only if asked for: they take long.
func growthSessions() []Session {
	var keys Session
	for _, count := range []int{10_000, 100_000, 1_000_000, 10_000_000} {
		keys = append(keys,
			growing(Point{Keys, "put", count}, amongKeys(count, manyClients("put", puts...))),
			growing(Point{Keys, "get", count}, manyClientsGet("l")))
	}
	sessions := []Session{keys}
	for _, count := range []int{1, 10, 100, 1000, 10_000} {
		sessions = append(sessions, Session{
			growing(Point{Clients, "put", count}, byClients(count, "put", puts...)),
			growing(Point{Clients, "get", count}, withTarget(byClients(count, "range", readTarget))),
		})
	}
	for _, count := range []int{1, 10, 100, 1000, 10_000} {
		sessions = append(sessions, Session{growing(Point{Watches, "event", count}, watchers(1, count, 1, false))})
	}
	var bytes Session
	for _, size := range []int{16, 256, 4 << 10, 64 << 10, 1 << 20} {
		bytes = append(bytes, growing(Point{Bytes, "put", size}, sizedPuts(size)))
	}
	return append(sessions, bytes)
}

func growing(point Point, run func(context.Context, *Bed) (Sample, error)) Workload {
	axis := strings.Fields(string(point.Axis))[0]
	return Workload{Name: fmt.Sprintf("growth-%s-%s-%d", point.Call, axis, point.At), Run: run, point: &point}
}

// amongKeys has the store hold so many keys first, of which the workload before has put a tenth. Their
// values are small, so that ten million stay within etcd's 8 GiB.
func amongKeys(count int, run func(context.Context, *Bed) (Sample, error)) func(context.Context, *Bed) (Sample, error) {
	return func(ctx context.Context, b *Bed) (Sample, error) {
		value := string(make([]byte, 64))
		err := putBatches(ctx, b, b.Sizes.part(count), func(i int) clientv3.Op {
			return clientv3.OpPut(storeKey(i), value)
		})
		if err != nil {
			return nil, err
		}
		return run(ctx, b)
	}
}

// byClients makes fewer calls for few clients: each has to wait for the disk. Of more than 5,000 writes at
// a time some may be refused; what that costs is counted to the others.
func byClients(count int, verb string, args ...string) func(context.Context, *Bed) (Sample, error) {
	return func(ctx context.Context, b *Bed) (Sample, error) {
		clients := b.Sizes.part(count)
		total := max(min(b.Sizes.ManyClients, b.Sizes.OneClient*clients), 2*clients)
		refused := 0
		sample, err := withUsage(b.Cluster, total, func() (Sample, error) {
			output, err := runGenerator(ctx, b, slices.Concat([]string{verb}, args,
				loadFlags(total, clients, min(clients, b.Sizes.Conns))))
			if err != nil {
				return nil, err
			}
			output, refused = withoutRefusals(output)
			return parseSummary(output)
		})
		if err == nil {
			sample[CPUPerOp] *= float64(total) / float64(total-refused)
		}
		return sample, err
	}
}
