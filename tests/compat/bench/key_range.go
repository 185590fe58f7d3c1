package main

// This file reads all keys under a prefix, in pages or by RangeStream, and verifies them.

import (
	"cmp"
	"context"
	"fmt"
	"hash/crc32"
	"math"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
)

// keyRange is the expected content of a prefix: its keys in order, and the checksums of their values.
type keyRange struct {
	prefix    string
	keys      []string
	checksums []uint32
}

// rangeReader passes each record under the prefix to visit, and stops at the first error.
type rangeReader func(ctx context.Context, client *clientv3.Client, prefix string, visit func(*mvccpb.KeyValue) error) error

// verify reads the range, and returns an error unless it has exactly the expected keys and values, in order.
func (r keyRange) verify(ctx context.Context, client *clientv3.Client, read rangeReader) error {
	listed := 0
	err := read(ctx, client, r.prefix, func(kv *mvccpb.KeyValue) error {
		if listed == len(r.keys) || string(kv.Key) != r.keys[listed] {
			return fmt.Errorf("unexpected key %s at position %d of the list", kv.Key, listed)
		}
		if crc32.ChecksumIEEE(kv.Value) != r.checksums[listed] {
			return fmt.Errorf("the list has a wrong value for %s", kv.Key)
		}
		listed++
		return nil
	})
	if err == nil && listed != len(r.keys) {
		return fmt.Errorf("the list of %s has %d keys, expected %d", r.prefix, listed, len(r.keys))
	}
	return err
}

func inPagesOf(keys int64) rangeReader {
	return func(ctx context.Context, client *clientv3.Client, prefix string, visit func(*mvccpb.KeyValue) error) error {
		_, err := visitPages(ctx, client, prefix, visit, clientv3.WithLimit(keys))
		return err
	}
}

// visitPages reads a prefix in pages at one revision, which it returns. The options must include the limit.
func visitPages(ctx context.Context, client *clientv3.Client, prefix string, visit func(*mvccpb.KeyValue) error,
	options ...clientv3.OpOption) (revision int64, err error) {
	options = append(options, clientv3.WithRange(clientv3.GetPrefixRangeEnd(prefix)))
	for next := prefix; ; {
		page, err := client.Get(ctx, next, append(options, clientv3.WithRev(revision))...)
		if err != nil {
			return 0, err
		}
		revision = cmp.Or(revision, page.Header.Revision)
		for _, kv := range page.Kvs {
			if err := visit(kv); err != nil {
				return 0, err
			}
		}
		if !page.More || len(page.Kvs) == 0 {
			return revision, nil
		}
		next = string(page.Kvs[len(page.Kvs)-1].Key) + "\x00"
	}
}

// byRangeStream is a rangeReader.
func byRangeStream(ctx context.Context, client *clientv3.Client, prefix string, visit func(*mvccpb.KeyValue) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	request := &pb.RangeRequest{Key: []byte(prefix), RangeEnd: []byte(clientv3.GetPrefixRangeEnd(prefix))}
	stream, err := pb.NewKVClient(client.ActiveConnection()).RangeStream(ctx, request, grpc.MaxCallRecvMsgSize(math.MaxInt32))
	if err != nil {
		return err
	}
	for {
		response, err := stream.Recv()
		if err != nil {
			return ignoreEOF(err)
		}
		for _, kv := range response.RangeResponse.GetKvs() {
			if err := visit(kv); err != nil {
				return err
			}
		}
	}
}
