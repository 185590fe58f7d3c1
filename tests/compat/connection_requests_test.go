package compat

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"io"
	"net/http"
	"slices"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"golang.org/x/net/http2"
	"google.golang.org/protobuf/proto"

	"kvorum/tests/compat/peers"
	"kvorum/tests/compat/route"
)

const rpcPrefixBytes = 5

// http2Conn sends requests on exactly one HTTP/2 connection.
type http2Conn struct {
	conn *http2.ClientConn
	url  string
}

func dialHTTP2(t *testing.T, e route.Endpoint, alpn ...string) http2Conn {
	t.Helper()
	conn, err := new(http2.Transport).NewClientConn(e.DialHTTP2(t, alpn...))
	if err != nil {
		t.Fatal(err)
	}
	return http2Conn{conn, e.URL()}
}

// send returns the response and its complete body. The header arguments are name and value pairs.
func (c http2Conn) send(t *testing.T, method, path string, body []byte, header ...string) (*http.Response, []byte) {
	t.Helper()
	var stream io.Reader
	if method == "POST" {
		stream = io.NopCloser(bytes.NewReader(body)) // Like a gRPC client, this sends no content-length.
	}
	request, err := http.NewRequestWithContext(peers.WithTimeout(t), method, c.url+path, stream)
	if err != nil {
		t.Fatal(err)
	}
	for pair := range slices.Chunk(header, 2) {
		request.Header.Set(pair[0], pair[1])
	}
	response, err := c.conn.RoundTrip(request)
	if err != nil {
		t.Fatalf("%s %s: %v", method, path, err)
	}
	defer response.Body.Close()
	content, err := io.ReadAll(response.Body)
	if err != nil {
		t.Fatalf("%s %s: %v", method, path, err)
	}
	return response, content
}

type rpcResult struct {
	status   string // grpc-status, or the HTTP status of a response without one
	encoding string
	body     []byte
}

func (c http2Conn) rpc(t *testing.T, path string, body []byte, header ...string) rpcResult {
	t.Helper()
	response, content := c.send(t, "POST", path, body, append(header, "content-type", "application/grpc", "te", "trailers")...)
	status := cmp.Or(response.Trailer.Get("grpc-status"), response.Header.Get("grpc-status"), "HTTP "+response.Status)
	return rpcResult{status, response.Header.Get("grpc-encoding"), content}
}

func (c http2Conn) mustPut(t *testing.T, key string, value []byte) {
	t.Helper()
	body := rpcBody(t, &pb.PutRequest{Key: []byte(key), Value: value})
	if got := c.rpc(t, pb.KV_Put_FullMethodName, body); got.status != "0" {
		t.Fatalf("a put ended with status %s", got.status)
	}
}

// expectOnlyKey checks that the server stores this key and no other.
func expectOnlyKey(t *testing.T, e route.Endpoint, key string) {
	t.Helper()
	all, err := e.Server.Client(t).Get(peers.WithTimeout(t), "", clientv3.WithPrefix(), clientv3.WithKeysOnly())
	if err != nil {
		t.Fatal(err)
	}
	var keys []string
	for _, kv := range all.Kvs {
		keys = append(keys, string(kv.Key))
	}
	if !slices.Equal(keys, []string{key}) {
		t.Errorf("the server stores %q, want only %q", keys, key)
	}
}

// skipEtcdWithTLS skips a scenario that etcd fails on a TLS port, if KVORUM_BIN names etcd.
func skipEtcdWithTLS(t *testing.T, r route.Route, reason string) {
	t.Helper()
	if r.TLS && peers.OriginalUnderTest(t) {
		t.Skip("on a TLS port, etcd " + reason)
	}
}

// A TLS port dispatches each request by its content type, whichever kind came first and whatever
// the client offered by ALPN.
func TestConnectionIsSharedByHTTPAndGRPC(t *testing.T) {
	t.Parallel()
	routes := []route.Route{route.TLS, route.SlowLinkTLS, route.Nginx, route.NginxTLS, route.HAProxy, route.HAProxyTLS}
	route.Each(t, routes, func(t *testing.T, r route.Route) {
		e := r.Start(t)
		expectHTTP := func(c http2Conn, method, path, body, want string) {
			if response, got := c.send(t, method, path, []byte(body)); !bytes.Contains(got, []byte(want)) {
				t.Fatalf("%s %s: %s, %q", method, path, response.Status, got)
			}
		}
		requests := []func(http2Conn){
			func(c http2Conn) { expectHTTP(c, "GET", "/health", "", `"health":"true"`) },
			func(c http2Conn) { c.mustPut(t, "k", nil) },
			func(c http2Conn) { expectHTTP(c, "POST", "/v3/kv/put", `{"key":"aw=="}`, `"revision"`) },
		}
		for _, alpn := range [][]string{{"h2", "http/1.1"}, {"h2"}} {
			for first := range requests {
				c := dialHTTP2(t, e, alpn...)
				for i := range len(requests) + 1 {
					requests[(first+i)%len(requests)](c)
				}
			}
		}
	})
}

// A TLS port that also serves HTTP does not count pings. With this keepalive interval, a port that
// counts them closes the connection at the fourth.
func TestConnectionKeepsAWatchOfAClientThatPingsOften(t *testing.T) {
	t.Parallel()
	keepalive, idle := "grpc.keepalive_time_ms=2000", 15*time.Second
	if testing.Short() {
		keepalive, idle = "grpc.keepalive_time_ms=500", 5*time.Second
	}
	conn := route.TLS.WithCppClient(keepalive, "grpc.http2.max_pings_without_data=0").Start(t).GRPC(t)
	watch, err := pb.NewWatchClient(conn).Watch(peers.WithTimeout(t))
	if err != nil {
		t.Fatal(err)
	}
	watch.Send(watchCreate(&pb.WatchCreateRequest{Key: []byte("k")}))
	must(watch.Recv())(t)
	ctx := peers.WithTimeout(t)
	put := time.AfterFunc(idle, func() { pb.NewKVClient(conn).Put(ctx, &pb.PutRequest{Key: []byte("k")}) })
	defer put.Stop()
	if response, err := watch.Recv(); err != nil || len(response.Events) != 1 {
		t.Errorf("the idle watch received %v, %v", response, err)
	}
}

func TestConnectionDoesNotStoreAnExpiredPut(t *testing.T) {
	t.Parallel()
	route.Each(t, route.HTTP, func(t *testing.T, r route.Route) {
		skipEtcdWithTLS(t, r, "sometimes stores the put")
		e := r.Start(t)
		c := dialHTTP2(t, e)
		for _, timeout := range []string{"0n", "0S", "1n"} {
			body := rpcBody(t, &pb.PutRequest{Key: []byte(timeout)})
			if got := c.rpc(t, pb.KV_Put_FullMethodName, body, "grpc-timeout", timeout); got.status != "4" {
				t.Errorf("grpc-timeout %s: status %s, want DeadlineExceeded", timeout, got.status)
			}
		}
		c.mustPut(t, "in time", nil)
		expectOnlyKey(t, e, "in time")
	})
}

// A request without a message differs from a request with an empty message, which grants a lease.
func TestConnectionDoesNotExecuteARequestWithoutAMessage(t *testing.T) {
	t.Parallel()
	route.Each(t, route.HTTP, func(t *testing.T, r route.Route) {
		e := r.Start(t)
		c := dialHTTP2(t, e)
		if got := c.rpc(t, pb.Lease_LeaseGrant_FullMethodName, nil); got.status == "0" {
			t.Error("a LeaseGrant without a message succeeded")
		}
		if all, err := e.Server.Client(t).Leases(peers.WithTimeout(t)); err != nil {
			t.Error(err)
		} else if len(all.Leases) != 0 {
			t.Errorf("the server has granted the leases %v", all.Leases)
		}
		if got := c.rpc(t, pb.Lease_LeaseGrant_FullMethodName, lengthPrefixed(0, nil)); got.status != "0" {
			t.Errorf("a LeaseGrant with an empty message ended with status %s", got.status)
		}
	})
}

func TestConnectionCompressesTheResponseToAGzipRequest(t *testing.T) {
	t.Parallel()
	route.Each(t, route.HTTP, func(t *testing.T, r route.Route) {
		c := dialHTTP2(t, r.Start(t))
		value := bytes.Repeat([]byte("value"), 20_000)
		c.mustPut(t, "k", value)
		var request bytes.Buffer
		compressor := gzip.NewWriter(&request)
		compressor.Write(rpcBody(t, &pb.RangeRequest{Key: []byte("k")})[rpcPrefixBytes:])
		compressor.Close()
		got := c.rpc(t, pb.KV_Range_FullMethodName, lengthPrefixed(1, request.Bytes()),
			"grpc-encoding", "gzip", "grpc-accept-encoding", "gzip")
		if got.status != "0" || got.encoding != "gzip" || len(got.body) < rpcPrefixBytes || got.body[0] != 1 {
			t.Fatalf("status %s, encoding %q, %d bytes", got.status, got.encoding, len(got.body))
		}
		decompressor, err := gzip.NewReader(bytes.NewReader(got.body[rpcPrefixBytes:]))
		if err != nil {
			t.Fatal(err)
		}
		payload, err := io.ReadAll(decompressor)
		var response pb.RangeResponse
		if err := cmp.Or(err, proto.Unmarshal(payload, &response)); err != nil {
			t.Fatal(err)
		}
		if len(response.Kvs) != 1 || !bytes.Equal(response.Kvs[0].Value, value) {
			t.Error("the response does not contain the value")
		}
	})
}
