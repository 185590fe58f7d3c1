// Package keyrange reads all keys under a prefix, in pages or by RangeStream, and verifies them.
package keyrange

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"math"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
)

// Range is the expected content of a prefix: its keys in order, and the checksums of their values.
type Range struct {
	Prefix    string
	Keys      []string
	Checksums []uint32
}

// Reader passes each record under the prefix to visit, and stops at the first error.
type Reader func(ctx context.Context, client *clientv3.Client, prefix string, visit func(*mvccpb.KeyValue) error) error

// Verify reads the range, and returns an error unless it has exactly the expected keys and values, in order.
func (r Range) Verify(ctx context.Context, client *clientv3.Client, read Reader) error {
	listed := 0
	err := read(ctx, client, r.Prefix, func(kv *mvccpb.KeyValue) error {
		if listed == len(r.Keys) || string(kv.Key) != r.Keys[listed] {
			return fmt.Errorf("unexpected key %s at position %d of the list", kv.Key, listed)
		}
		if crc32.ChecksumIEEE(kv.Value) != r.Checksums[listed] {
			return fmt.Errorf("the list has a wrong value for %s", kv.Key)
		}
		listed++
		return nil
	})
	if err == nil && listed != len(r.Keys) {
		return fmt.Errorf("the list of %s has %d keys, expected %d", r.Prefix, listed, len(r.Keys))
	}
	return err
}

func InPagesOf(keys int64) Reader {
	return func(ctx context.Context, client *clientv3.Client, prefix string, visit func(*mvccpb.KeyValue) error) error {
		_, err := VisitPages(ctx, client, prefix, visit, clientv3.WithLimit(keys))
		return err
	}
}

// VisitPages reads a prefix in pages at one revision, which it returns. The options must include the limit.
func VisitPages(ctx context.Context, client *clientv3.Client, prefix string, visit func(*mvccpb.KeyValue) error,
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

// ByRangeStream is a Reader.
func ByRangeStream(ctx context.Context, client *clientv3.Client, prefix string, visit func(*mvccpb.KeyValue) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	request := &pb.RangeRequest{Key: []byte(prefix), RangeEnd: []byte(clientv3.GetPrefixRangeEnd(prefix))}
	stream, err := pb.NewKVClient(client.ActiveConnection()).RangeStream(ctx, request, grpc.MaxCallRecvMsgSize(math.MaxInt32))
	if err != nil {
		return err
	}
	for {
		response, err := stream.Recv()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		for _, kv := range response.RangeResponse.GetKvs() {
			if err := visit(kv); err != nil {
				return err
			}
		}
	}
}
