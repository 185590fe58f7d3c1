package main

// Floors are workloads that do nothing but what a goal's workload cannot do without: they show how much
// of a missed goal is the machine's. A shared machine's speed changes from second to second by more than
// a goal differs from its floor. So a floor takes turns with the goal's own work, where it can.

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"golang.org/x/sys/unix"
	health "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/protobuf/proto"
)

func emptyCall(ctx context.Context, client *clientv3.Client) error {
	_, err := health.NewHealthClient(client.ActiveConnection()).Check(ctx, &health.HealthCheckRequest{})
	return err
}

// inTurns makes so many calls of each kind in turn, one after the other, for a window a kind.
func inTurns(b *Bed, calls int, kinds ...func(int) error) ([]Sample, error) {
	took := make([][]time.Duration, len(kinds))
	cpu := make([]time.Duration, len(kinds))
	for begin := time.Now(); time.Since(begin) < time.Duration(len(kinds))*b.Sizes.Window; {
		for kind, do := range kinds {
			before, err := b.Cluster.CPU()
			if err != nil {
				return nil, err
			}
			for range calls {
				callBegin := time.Now()
				if err := do(len(took[kind])); err != nil {
					return nil, err
				}
				took[kind] = append(took[kind], time.Since(callBegin))
			}
			after, err := b.Cluster.CPU()
			if err != nil {
				return nil, err
			}
			cpu[kind] += after - before
		}
	}
	samples := make([]Sample, len(kinds))
	for kind := range kinds {
		samples[kind] = latencies(took[kind])
		samples[kind][CPUPerOp] = cpu[kind].Seconds() * 1e6 / float64(len(took[kind]))
	}
	return samples, nil
}

// floorOf adds to a floor's sample how far from it the work was that it took turns with.
func floorOf(work, floor Sample) Sample {
	for metric, value := range ratio(work, floor) {
		floor[metric.toFloor()] = value
	}
	return floor
}

// emptyCallAndSync is the least that a put takes: one call, and one sync of a block that exists.
func emptyCallAndSync(ctx context.Context, b *Bed) (Sample, error) {
	client, err := b.Server.Connect(ctx)
	if err != nil {
		return nil, err
	}
	defer client.Close()
	file, err := os.CreateTemp(filepath.Dir(b.Server.dir), "sync")
	if err != nil {
		return nil, err
	}
	defer file.Close()
	record := make([]byte, 256)
	value := string(record)
	samples, err := inTurns(b, b.Sizes.part(100), func(i int) error {
		_, err := client.Put(ctx, fmt.Sprintf("%08d", i), value)
		return err
	}, func(int) error {
		_, err := file.WriteAt(record, 0)
		return errors.Join(err, unix.Fdatasync(int(file.Fd())), emptyCall(ctx, client))
	})
	if err != nil {
		return nil, err
	}
	delete(samples[1], CPUPerOp) // it lacks the sync's
	return floorOf(samples[0], samples[1]), nil
}

// pageBytes reads as many bytes as pages does, out of as many in all, but in a few large values. kvorum
// hands those to the kernel as they lie in memory. The client then decodes a real page, as it does in pages:
// it shares processors and caches with the server, whose part of the same call is a half dearer for that.
// It counts on guardedUpdates.
func pageBytes(ctx context.Context, b *Bed) (Sample, error) {
	const values = 4 // of an answer
	client, err := b.Server.Connect(ctx)
	if err != nil {
		return nil, err
	}
	defer client.Close()
	answers := b.Sizes.part(objects / pageKeys)
	prefix := func(i int) string { return strconv.Itoa(i%answers) + "/" }
	value := string(make([]byte, pageKeys*objectBytes/values))
	for i := range answers * values {
		if _, err := client.Put(ctx, prefix(i)+strconv.Itoa(i), value); err != nil {
			return nil, err
		}
	}
	page, err := encodedPage()
	if err != nil {
		return nil, err
	}
	// A turn reads all three times, so that the other's turn before it leaves little trace in the caches.
	samples, err := inTurns(b, 3*answers, func(i int) error {
		_, err := client.Get(ctx, storeKey(i%answers*pageKeys), clientv3.WithRange(storeEnd),
			clientv3.WithLimit(pageKeys))
		return err
	}, func(i int) error {
		_, err := client.Get(ctx, prefix(i), clientv3.WithPrefix())
		return errors.Join(err, proto.Unmarshal(page, &pb.RangeResponse{}))
	})
	if err != nil {
		return nil, err
	}
	return floorOf(samples[0], samples[1]), nil
}

func encodedPage() ([]byte, error) {
	var page pb.RangeResponse
	for i := range pageKeys {
		page.Kvs = append(page.Kvs, &mvccpb.KeyValue{Key: []byte(storeKey(i)), Value: make([]byte, objectBytes),
			CreateRevision: 2, ModRevision: 2, Version: 1})
	}
	return proto.Marshal(&page)
}

// diskPages reads the bytes of a page from files of the store, each time from the disk.
func diskPages(_ context.Context, b *Bed) (Sample, error) {
	page := make([]byte, pageKeys*b.Sizes.ValueBytes)
	tables, err := tablesOf(b.Server.dir, len(page))
	if err != nil {
		return nil, err
	}
	samples, err := inTurns(b, 1, func(int) error {
		file, err := os.Open(tables[rand.IntN(len(tables))])
		for errors.Is(err, fs.ErrNotExist) { // merged with others meanwhile
			if tables, err = tablesOf(b.Server.dir, len(page)); err == nil {
				file, err = os.Open(tables[rand.IntN(len(tables))])
			}
		}
		if err != nil {
			return err
		}
		defer file.Close()
		dropped := unix.Fadvise(int(file.Fd()), 0, 2*int64(len(page)), unix.FADV_DONTNEED)
		_, err = file.ReadAt(page, 0)
		return errors.Join(dropped, err)
	})
	if err != nil {
		return nil, err
	}
	return samples[0], nil
}

// tablesOf finds the files of a store that have so many bytes.
func tablesOf(dir string, bytes int) (tables []string, err error) {
	err = filepath.Walk(dir, func(path string, info fs.FileInfo, err error) error {
		if err == nil && strings.HasSuffix(path, ".sst") && info.Size() >= int64(bytes) {
			tables = append(tables, path)
		}
		return nil
	})
	if len(tables) == 0 {
		err = errors.New("no backend file is as large as one page of results")
	}
	return tables, err
}
