package compat

import (
	"fmt"
	"math"
	"slices"
	"syscall"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"golang.org/x/net/http2"

	"kvorum/tests/compat/cluster/delay"
	"kvorum/tests/compat/peers"
	"kvorum/tests/compat/route"
)

// beginShutdown sends SIGTERM without waiting for the exit.
func beginShutdown(t *testing.T, e route.Endpoint) {
	t.Helper()
	if err := syscall.Kill(e.Server.Pid(), syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
}

// gracePeriodFlags lengthens the shutdown grace period, which is 5 s plus two election timeouts, so
// that a busy host does not use it up. The full form tests the default. etcd keeps the default too,
// because it would wait for an election timeout at startup.
func gracePeriodFlags(t *testing.T) []string {
	if !testing.Short() || peers.OriginalUnderTest(t) {
		return nil
	}
	return []string{"--election-timeout=40000"}
}

// awaitTraffic returns when the link has received more than this many bytes in total.
func awaitTraffic(t *testing.T, direction *delay.Direction, bytes int64) {
	t.Helper()
	peers.Eventually(t, func() string {
		if got := direction.Received(); got <= bytes {
			return fmt.Sprintf("the link has received %d bytes, want more than %d", got, bytes)
		}
		return ""
	})
}

// The first GOAWAY admits all streams. The second follows one round trip later and names the last
// stream that the server has accepted (RFC 9113, section 6.8).
func TestConnectionShutdownSendsTwoGoAways(t *testing.T) {
	t.Parallel()
	route.Each(t, route.Direct, func(t *testing.T, r route.Route) {
		skipEtcdWithTLS(t, r, "sends only one GOAWAY")
		e := r.Start(t)
		c := dialRaw(t, e)
		c.openStream(t, 1, pb.KV_Put_FullMethodName)
		c.sendRequest(t, 1, &pb.PutRequest{Key: []byte("k")})
		c.awaitEnd(t, 1)
		beginShutdown(t, e)
		var lastStreams []uint32
		for len(lastStreams) < 2 {
			frame, err := c.ReadFrame()
			if err != nil {
				break
			}
			switch f := frame.(type) {
			case *http2.PingFrame:
				c.WritePing(true, f.Data)
			case *http2.GoAwayFrame:
				if f.ErrCode != http2.ErrCodeNo {
					t.Errorf("GOAWAY with %v", f.ErrCode)
				}
				lastStreams = append(lastStreams, f.LastStreamID)
			}
		}
		if want := []uint32{math.MaxInt32, 1}; !slices.Equal(lastStreams, want) {
			t.Errorf("the GOAWAY frames name the streams %v, want %v", lastStreams, want)
		}
	})
}

// A request that crosses the first GOAWAY on the network is served. Otherwise nginx returns a 502.
func TestConnectionShutdownServesARequestInFlight(t *testing.T) {
	t.Parallel()
	route.Each(t, route.WithoutLink, func(t *testing.T, r route.Route) {
		skipEtcdWithTLS(t, r, "sends only one GOAWAY")
		e := r.Over(route.Link{}).Start(t, gracePeriodFlags(t)...)
		kv, ctx := pb.NewKVClient(e.GRPC(t)), peers.WithTimeout(t)
		// The value is larger than all control frames together, so the byte count identifies it.
		request := &pb.PutRequest{Key: []byte("k"), Value: make([]byte, 8000)}
		must(kv.Put(ctx, request))(t)

		release := e.Link.Requests.Hold(t)
		sent := e.Link.Requests.Received()
		result := make(chan error, 1)
		go func() {
			_, err := kv.Put(ctx, request)
			result <- err
		}()
		awaitTraffic(t, &e.Link.Requests, sent+int64(len(request.Value)))
		received := e.Link.Responses.Received()
		beginShutdown(t, e)
		awaitTraffic(t, &e.Link.Responses, received) // the GOAWAY
		release()
		if err := <-result; err != nil {
			t.Error(err)
		}
	})
}

// The response needs 3 s on the link. A shutdown waits up to 7 s for its delivery.
func TestConnectionShutdownDeliversASlowResponse(t *testing.T) {
	t.Parallel()
	const values, valueBytes = 12, 1 << 20
	route.Each(t, route.WithoutLink, func(t *testing.T, r route.Route) {
		e := r.Over(route.Link{BytesPerSecond: values * valueBytes / 3}).Start(t, gracePeriodFlags(t)...)
		direct := newMember(t, e.Server)
		for i := range values {
			must(direct.kv.Put(peers.WithTimeout(t), &pb.PutRequest{Key: []byte{'k', byte(i)}, Value: make([]byte, valueBytes)}))(t)
		}
		kv, ctx := pb.NewKVClient(e.GRPC(t)), peers.WithTimeout(t)
		result := make(chan error, 1)
		go func() {
			response, err := kv.Range(ctx, &pb.RangeRequest{Key: []byte("k"), RangeEnd: []byte("l")})
			if err == nil && len(response.Kvs) != values {
				err = fmt.Errorf("the response has %d keys, want %d", len(response.Kvs), values)
			}
			result <- err
		}()
		awaitTraffic(t, &e.Link.Responses, 32<<10) // more than the handshake
		beginShutdown(t, e)
		if err := <-result; err != nil {
			t.Error(err)
		}
	})
}
