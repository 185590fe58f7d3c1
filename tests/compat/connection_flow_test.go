package compat

import (
	"bytes"
	"math"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"golang.org/x/net/http2"

	"kvorum/tests/compat/peers"
	"kvorum/tests/compat/route"
)

// Each message must return all of its flow-control credit, whatever the sizes before it were.
func TestConnectionStreamCarriesLargeMessagesOfMixedSizes(t *testing.T) {
	t.Parallel()
	route.Each(t, route.All, func(t *testing.T, r route.Route) {
		watch, err := pb.NewWatchClient(r.Start(t).GRPC(t)).Watch(peers.WithTimeout(t))
		if err != nil {
			t.Fatal(err)
		}
		for i, size := range []int{200_000, 100_000, 200_000, 10, 1_000_000, 65_535, 70_000, 300_000} {
			// A blocked Send returns at the deadline, and Recv reports the reason.
			watch.Send(watchCreate(&pb.WatchCreateRequest{Key: bytes.Repeat([]byte{'k'}, size)}))
			if response, err := watch.Recv(); err != nil || !response.Created || response.Canceled {
				t.Fatalf("watch %d, with a key of %d bytes: %v, %v", i+1, size, response, err)
			}
		}
	})
}

// On an established connection, a put of 200 KB does not wait for a WINDOW_UPDATE. The test checks
// the fastest put, which a busy host affects least.
func TestConnectionLargePutTakesOneRoundTrip(t *testing.T) {
	t.Parallel()
	rtt, puts := 100*time.Millisecond, 20
	if testing.Short() {
		rtt = 250 * time.Millisecond // leaves more time for the WAL sync
	}
	route.Each(t, route.WithoutLink, func(t *testing.T, r route.Route) {
		kv := pb.NewKVClient(r.Over(route.Link{RTT: rtt}).Start(t).GRPC(t))
		request := &pb.PutRequest{Key: []byte("k"), Value: make([]byte, 200_000)}
		fastest := time.Duration(math.MaxInt64)
		for range puts {
			start := time.Now()
			if _, err := kv.Put(peers.WithTimeout(t), request); err != nil {
				t.Fatal(err)
			}
			if fastest = min(fastest, time.Since(start)); fastest < 2*rtt {
				return
			}
		}
		t.Errorf("the fastest of %d puts took %v at an RTT of %v", puts, fastest, rtt)
	})
}

// Only DATA frames are subject to flow control (RFC 9113, section 6.9).
func TestConnectionTrailersNeedNoWindow(t *testing.T) {
	t.Parallel()
	route.Each(t, route.Direct, func(t *testing.T, r route.Route) {
		e := r.Start(t)
		renewal := &pb.LeaseKeepAliveRequest{ID: 1}
		c := dialRaw(t, e)
		c.openStream(t, 1, pb.Lease_LeaseKeepAlive_FullMethodName)
		c.sendRequest(t, 1, renewal)
		responseBytes := c.awaitEnd(t, 1).dataBytes

		// The same response now uses up the window before the stream ends.
		c = dialRaw(t, e, http2.Setting{ID: http2.SettingInitialWindowSize, Val: uint32(responseBytes)})
		c.openStream(t, 1, pb.Lease_LeaseKeepAlive_FullMethodName)
		c.WriteData(1, false, rpcBody(t, renewal))
		for received := 0; received < responseBytes; {
			frame, err := c.ReadFrame()
			if err != nil {
				t.Fatal(err)
			}
			if data, ok := frame.(*http2.DataFrame); ok {
				received += len(data.Data())
			}
		}
		c.WriteData(1, true, nil)
		if got := c.awaitEnd(t, 1); got.status != "0" {
			t.Errorf("the stream ended with %+v", got)
		}
	})
}
