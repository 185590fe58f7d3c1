package main

import (
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"strconv"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	health "google.golang.org/grpc/health/grpc_health_v1"
)

const sizedClients = 100

// sizedCount is the number of puts of so many bytes. Large ones go on until what a server puts off, the
// merges of its store's files, is part of their cost.
func (s Sizes) sizedCount(valueBytes int) int {
	return max(min(s.PutBytes/valueBytes, s.ManyClients), sizedClients)
}

func sizedPuts(valueBytes int) func(context.Context, *Bed) (Sample, error) {
	return func(ctx context.Context, b *Bed) (Sample, error) {
		return calls(ctx, b, b.Sizes.sizedCount(valueBytes), sizedClients, sizedClients/10,
			[]string{"put", "--key-size=8", "--key-space-size=1000", fmt.Sprintf("--val-size=%d", valueBytes)})
	}
}

// emptyCallsAndBareStore is the floor of puts of 100 KiB: the server's CPU time for a call that brings those
// bytes and does nothing, and that of a program that has nothing but a log and RocksDB to put them in.
func emptyCallsAndBareStore(ctx context.Context, b *Bed) (Sample, error) {
	const valueBytes = 100 << 10
	count := b.Sizes.sizedCount(valueBytes)
	// A health check has no field of the value's number, so the server reads the value and ignores it.
	request := &pb.PutRequest{Value: make([]byte, valueBytes)}
	sample, err := withUsage(b.Cluster, count, func() (Sample, error) {
		return Sample{}, forEach(ctx, b, count, sizedClients, func(client *clientv3.Client, _ int) error {
			return client.ActiveConnection().Invoke(ctx, health.Health_Check_FullMethodName, request,
				&health.HealthCheckResponse{})
		})
	})
	if err != nil {
		return nil, err
	}
	store := exec.CommandContext(ctx, b.BareStore, filepath.Dir(b.Server.dir), strconv.Itoa(count))
	if output, err := store.CombinedOutput(); err != nil {
		return nil, fmt.Errorf("%s: %w: %s", b.BareStore, err, output)
	}
	used := store.ProcessState.UserTime() + store.ProcessState.SystemTime()
	return Sample{CPUPerOp: sample[CPUPerOp] + used.Seconds()*1e6/float64(count)}, nil
}
