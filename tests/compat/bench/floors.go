package main

// Floors are workloads that do nothing but what a goal's workload cannot do without: they show how much
// of a missed goal is the machine's.

import (
	"context"
	"errors"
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

// repeat calls do, one call after the other, until the window has passed.
func repeat(b *Bed, do func(int) error) (Sample, error) {
	var took []time.Duration
	sample, err := withUsage(b.Cluster, 1, func() (Sample, error) {
		for begin := time.Now(); time.Since(begin) < b.Sizes.Window; {
			callBegin := time.Now()
			if err := do(len(took)); err != nil {
				return nil, err
			}
			took = append(took, time.Since(callBegin))
		}
		return latencies(took), nil
	})
	if err == nil {
		sample[CPUPerOp] /= float64(len(took))
	}
	return sample, err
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
	sample, err := repeat(b, func(int) error {
		_, err := file.WriteAt(record, 0)
		return errors.Join(err, unix.Fdatasync(int(file.Fd())), emptyCall(ctx, client))
	})
	delete(sample, CPUPerOp) // it lacks the sync's
	return sample, err
}

// pageBytes reads as many bytes as pages does, out of as many in all, but in a few large values. kvorum
// hands those to the kernel as they lie in memory. The client then decodes a real page, as it does in pages:
// it shares processors and caches with the server, whose part of the same call is a half dearer for that.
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
	return repeat(b, func(i int) error {
		_, err := client.Get(ctx, prefix(i), clientv3.WithPrefix())
		return errors.Join(err, proto.Unmarshal(page, &pb.RangeResponse{}))
	})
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
	return repeat(b, func(int) error {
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
		err = errors.New("the store has no file as large as a page")
	}
	return tables, err
}
