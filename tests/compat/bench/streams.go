package main

import (
	"context"
	"strconv"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc/metadata"
)

// streamContext gives watches a stream of their own: the client shares one among those with the same
// metadata.
func streamContext(ctx context.Context, stream int) context.Context {
	return metadata.AppendToOutgoingContext(ctx, "stream", strconv.Itoa(stream))
}

// stall opens a stream of watches that nobody reads, and gives it more events than any buffer takes.
func stall(ctx context.Context, b *Bed, client *clientv3.Client) error {
	stream, err := pb.NewWatchClient(client.ActiveConnection()).Watch(ctx)
	if err != nil {
		return err
	}
	err = stream.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{
		CreateRequest: &pb.WatchCreateRequest{Key: []byte("watched/"), RangeEnd: []byte("watched0")}}})
	if err == nil {
		_, err = stream.Recv() // it is created
	}
	for i := 0; i < b.Sizes.part(512) && err == nil; i++ {
		_, err = client.Put(ctx, "watched/stalled", string(make([]byte, 64<<10)))
	}
	return err
}

// listByStream reads all keys by RangeStream, and returns their number.
func listByStream(ctx context.Context, client *clientv3.Client) (int, error) {
	stream, err := pb.NewKVClient(client.ActiveConnection()).RangeStream(ctx,
		&pb.RangeRequest{Key: []byte("store/"), RangeEnd: []byte("store0")})
	if err != nil {
		return 0, err
	}
	keys := 0
	for {
		response, err := stream.Recv()
		if err != nil {
			return keys, ignoreEOF(err)
		}
		keys += len(response.RangeResponse.Kvs)
	}
}
