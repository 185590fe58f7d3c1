package soak

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	mathrand "math/rand/v2"
	"net"
	"net/http"
	"syscall"
	"time"

	"github.com/gorilla/websocket"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3lock/v3lockpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/metadata"
)

// visit is a client with its own connection, which it closes without ending its request.
type visit struct {
	ctx    context.Context // The connection is closed when it is cancelled.
	cancel context.CancelFunc
	member *member
	token  string
}

// startDisconnects starts the clients that disconnect at random moments.
func startDisconnects(a *activities, interval time.Duration) {
	a.schedule("HTTP/1.1 range, disconnected", interval/2, 4, disconnecting(jsonRange(plainHTTP1)))
	a.repeat("HTTPS range, disconnected", 3*interval, disconnecting(jsonRange(secureHTTP1)))
	a.repeat("HTTP/2 range, disconnected", 3*interval, disconnecting(jsonRange(secureHTTP2)))
	a.repeat("JSON watch, disconnected", interval, disconnecting(jsonWatch))
	a.repeat("WebSocket watch, disconnected", 3*interval, disconnecting(webSocketWatch))
	a.repeat("gRPC watch, disconnected", 2*interval, disconnecting(overGRPC(grpcWatch)))
	a.repeat("gRPC lock, disconnected", 3*interval, disconnecting(overGRPC(grpcLock)))
	a.repeat("gRPC snapshot, disconnected", 10*interval, disconnecting(overGRPC(grpcSnapshot)))
}

// disconnecting returns an operation that logs in, sends a request, and disconnects when the
// request function returns. A quarter of the visits disconnect within 20 ms instead, which can be
// during the handshake or the request.
func disconnecting(request func(visit) error) operation {
	return func(ctx context.Context, m *member) error {
		login, err := m.client.Authenticate(ctx, rootUser, password)
		if err != nil {
			return err
		}
		v := visit{member: m, token: login.Token}
		v.ctx, v.cancel = context.WithCancel(ctx)
		defer v.cancel()
		if mathrand.IntN(4) == 0 {
			v.disconnectWithin(20 * time.Millisecond)
		}
		if err := request(v); v.ctx.Err() == nil || ctx.Err() != nil {
			return err
		}
		return nil
	}
}

func (v visit) disconnectWithin(limit time.Duration) { time.AfterFunc(mathrand.N(limit), v.cancel) }

// requestContext returns a context that is never cancelled, so that the client library cannot tell
// the server about the end of a request.
func (v visit) requestContext() context.Context { return context.WithoutCancel(v.ctx) }

// dial returns a connection that ends with the visit, in half of the cases by a TCP reset.
func (v visit) dial(_ context.Context, network, addr string) (net.Conn, error) {
	conn, err := (&net.Dialer{Control: limitBuffers}).DialContext(v.ctx, network, addr)
	if err != nil {
		return nil, err
	}
	context.AfterFunc(v.ctx, func() {
		if mathrand.IntN(2) == 0 {
			conn.(*net.TCPConn).SetLinger(0)
		}
		conn.Close()
	})
	return conn, nil
}

// limitBuffers gives a socket the segment size of Ethernet and a small window. With the loopback
// interface's defaults, the kernel would buffer megabytes, and the server's writes would not block.
func limitBuffers(_, _ string, conn syscall.RawConn) error {
	var err error
	controlErr := conn.Control(func(fd uintptr) {
		err = errors.Join(
			syscall.SetsockoptInt(int(fd), syscall.IPPROTO_TCP, syscall.TCP_MAXSEG, 1460),
			syscall.SetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_RCVBUF, 16<<10))
	})
	return errors.Join(controlErr, err)
}

// prefixRange returns the JSON fields that select the keys under a prefix.
func prefixRange(prefix string) map[string]any {
	return map[string]any{
		"key": []byte(prefix), "range_end": []byte(clientv3.GetPrefixRangeEnd(prefix)),
	}
}

func watchRequest(prefix string) any {
	return map[string]any{"create_request": prefixRange(prefix)}
}

// protocol is how a JSON client connects.
type protocol int

const (
	plainHTTP1 protocol = iota
	secureHTTP1
	secureHTTP2
)

// jsonRange reads two bulk values, which is more than the socket buffers hold.
func jsonRange(over protocol) func(visit) error {
	message := prefixRange(bulkPrefix)
	message["limit"] = 2
	return func(v visit) error { return v.post(over, "/v3/kv/range", message) }
}

func jsonWatch(v visit) error {
	return v.post(mathrand.N(secureHTTP2+1), "/v3/watch", watchRequest(bulkPrefix))
}

// post sends a request, reads the beginning of its large response, and stalls for a moment, so that
// the server may be blocked in a write when the connection closes.
func (v visit) post(over protocol, path string, message any) error {
	body, err := json.Marshal(message)
	if err != nil {
		return err
	}
	url := "http://" + v.member.plainAddr
	transport := &http.Transport{DialContext: v.dial, DisableCompression: true}
	if over != plainHTTP1 {
		url = v.member.URL()
		transport.TLSClientConfig = v.member.ClientTLS()
		transport.ForceAttemptHTTP2 = over == secureHTTP2
	}
	request, err := http.NewRequestWithContext(
		v.requestContext(), http.MethodPost, url+path, bytes.NewReader(body))
	if err != nil {
		return err
	}
	request.Header.Set("Authorization", v.token)
	response, err := transport.RoundTrip(request)
	if err != nil {
		return err
	}
	context.AfterFunc(v.ctx, func() { response.Body.Close() })
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("%s: %s", path, response.Status)
	}
	if _, err := io.CopyN(io.Discard, response.Body, mathrand.Int64N(16<<10)); err != nil {
		return err
	}
	pause(v.ctx, mathrand.N(200*time.Millisecond))
	return nil
}

func webSocketWatch(v visit) error {
	dialer := websocket.Dialer{NetDialContext: v.dial, TLSClientConfig: v.member.ClientTLS()}
	conn, _, err := dialer.Dial("wss://"+v.member.Addr+"/v3/watch",
		http.Header{"Sec-Websocket-Protocol": {"Bearer, " + v.token}})
	if err != nil {
		return err
	}
	if err := conn.WriteJSON(watchRequest(podPrefix)); err != nil {
		return err
	}
	for range 2 { // The confirmation, and an event.
		if _, _, err := conn.ReadMessage(); err != nil {
			return err
		}
	}
	return nil
}

// grpcRequest sends a request with the given context, which carries the token.
type grpcRequest func(ctx context.Context, v visit, conn *grpc.ClientConn) error

func overGRPC(request grpcRequest) func(visit) error {
	return func(v visit) error {
		conn, err := grpc.NewClient("passthrough:///"+v.member.Addr,
			grpc.WithTransportCredentials(credentials.NewTLS(v.member.ClientTLS())),
			grpc.WithContextDialer(func(ctx context.Context, addr string) (net.Conn, error) {
				return v.dial(ctx, "tcp", addr)
			}))
		if err != nil {
			return err
		}
		// The delay keeps the library from closing the connection gracefully.
		context.AfterFunc(v.ctx, func() { time.AfterFunc(time.Second, func() { conn.Close() }) })
		return request(metadata.AppendToOutgoingContext(v.requestContext(), "token", v.token), v, conn)
	}
}

func grpcWatch(ctx context.Context, _ visit, conn *grpc.ClientConn) error {
	stream, err := pb.NewWatchClient(conn).Watch(ctx)
	if err != nil {
		return err
	}
	create := &pb.WatchCreateRequest{
		Key: []byte(bulkPrefix), RangeEnd: []byte(clientv3.GetPrefixRangeEnd(bulkPrefix)),
	}
	err = stream.Send(
		&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: create}})
	for responses := 0; err == nil && responses < 2; responses++ {
		_, err = stream.Recv()
	}
	return err
}

// grpcLock acquires a lock, and disconnects while it waits for the same lock with another lease.
func grpcLock(ctx context.Context, v visit, conn *grpc.ClientConn) error {
	name := []byte(lockPrefix + rand.Text())
	for _, waits := range []bool{false, true} {
		lease, err := pb.NewLeaseClient(conn).LeaseGrant(ctx, &pb.LeaseGrantRequest{TTL: leaseSeconds})
		if err != nil {
			return err
		}
		if waits {
			v.disconnectWithin(200 * time.Millisecond)
		}
		request := &v3lockpb.LockRequest{Name: name, Lease: lease.ID}
		if _, err := v3lockpb.NewLockClient(conn).Lock(ctx, request); err != nil {
			return err
		}
	}
	return fmt.Errorf("the lock %s was acquired twice", name)
}

func grpcSnapshot(ctx context.Context, _ visit, conn *grpc.ClientConn) error {
	stream, err := pb.NewMaintenanceClient(conn).Snapshot(ctx, &pb.SnapshotRequest{})
	if err != nil {
		return err
	}
	return errorOf(stream.Recv())
}
