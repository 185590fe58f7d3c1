package compat

import (
	"bytes"
	"slices"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"golang.org/x/net/http2"
	"google.golang.org/grpc"
	"google.golang.org/grpc/encoding/gzip"

	"kvorum/tests/compat/peers"
	"kvorum/tests/compat/route"
)

// Both servers reject each request with the same status and text, and execute none.
func TestConnectionRejectsInvalidRequestsAlike(t *testing.T) {
	t.Parallel()
	const lockPath = "/v3lockpb.Lock/Lock"
	const noRequest = "13 cardinality violation: received no request message from non-client-streaming RPC"
	// The key of a put has the same field number as the name of a lock.
	body := rpcBody(t, &pb.PutRequest{Key: []byte("invalid")})
	put := rpcHeaders(pb.KV_Put_FullMethodName)
	expired := [2]string{"grpc-timeout", "0n"}
	cases := []struct {
		name   string
		fields [][2]string
		body   []byte
		want   string
	}{
		{"expired put", append(put, expired), body, "4 context deadline exceeded"},
		{"expired lock", append(rpcHeaders(lockPath), expired), body, "4 context deadline exceeded"},
		{"grant without a message", rpcHeaders(pb.Lease_LeaseGrant_FullMethodName), nil, "2 EOF"},
		{"lock without a message", rpcHeaders(lockPath), nil, "2 EOF"},
		{"snapshot without a message", rpcHeaders(pb.Maintenance_Snapshot_FullMethodName), nil, noRequest},
		{"health watch without a message", rpcHeaders("/grpc.health.v1.Health/Watch"), nil, noRequest},
		{"keepalive without a message", rpcHeaders(pb.Lease_LeaseKeepAlive_FullMethodName), nil, "0 "},
		{"no authority", slices.Concat(put[:3], put[4:]), body, "13 no host or :authority header present"},
		{"two hosts", append(put, [2]string{"host", "a"}, [2]string{"host", "b"}), body,
			"13 num values of :authority: 1, num values of host: 2, both must only have 1 value as per HTTP/2 spec"},
		{"empty timeout", append(put, [2]string{"grpc-timeout", ""}), body,
			`13 malformed grpc-timeout: transport: timeout string is too short: ""`},
		{"GET", slices.Concat([][2]string{{":method", "GET"}}, put[1:]), body,
			`13 Received a HEADERS frame with :method "GET" which should be POST`},
	}
	for _, e := range route.TCP.StartBoth(t) {
		for _, test := range cases {
			c := dialRaw(t, e)
			c.sendHeaders(t, 1, test.fields)
			c.WriteData(1, true, test.body)
			if got := c.awaitEnd(t, 1); got.status+" "+got.message != test.want {
				t.Errorf("%s, %s: got %+v, want %q", e.Name, test.name, got, test.want)
			}
		}
		stored, err := e.Server.Client(t).Get(peers.WithTimeout(t), "invalid", clientv3.WithPrefix())
		if err != nil || stored.Count > 0 {
			t.Errorf("%s has executed an invalid request: %v, %v", e.Name, stored, err)
		}
	}
}

func TestConnectionCompressesTheResponsesOfAStream(t *testing.T) {
	t.Parallel()
	value := bytes.Repeat([]byte{'v'}, 1_200_000)
	create := watchCreate(&pb.WatchCreateRequest{Key: []byte("k"), StartRevision: 1})
	for _, e := range route.TCP.StartBoth(t) {
		conn := e.GRPC(t)
		if _, err := pb.NewKVClient(conn).Put(peers.WithTimeout(t), &pb.PutRequest{Key: []byte("k"), Value: value}); err != nil {
			t.Fatal(err)
		}
		watch, err := pb.NewWatchClient(conn).Watch(peers.WithTimeout(t), grpc.UseCompressor(gzip.Name))
		if err != nil {
			t.Fatal(err)
		}
		watch.Send(create)
		watch.Recv() // The watch has been created.
		if got, err := watch.Recv(); err != nil || len(got.Events) != 1 || !bytes.Equal(got.Events[0].Kv.Value, value) {
			t.Errorf("%s does not deliver the event: %v", e.Name, err)
		}

		// The first 1,000 bytes contain the first response and the start of the event.
		c := dialRaw(t, e)
		c.sendHeaders(t, 1, append(rpcHeaders(pb.Watch_Watch_FullMethodName), [2]string{"grpc-encoding", "gzip"}))
		c.WriteData(1, false, rpcBody(t, create))
		var body []byte
		for len(body) < 1000 {
			frame, err := c.ReadFrame()
			if err != nil {
				t.Fatal(err)
			}
			if data, ok := frame.(*http2.DataFrame); ok {
				body = append(body, data.Data()...)
			}
		}
		if body[0] != 1 || bytes.Contains(body, value[:100]) {
			t.Errorf("%s does not compress the responses", e.Name)
		}
	}
}
