package tls

import (
	"context"
	"crypto/tls"
	"fmt"
	"math/big"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/status"

	"kvorum/tests/compat/peers"
)

const loadPause = 20 * time.Millisecond // between two operations of one client

// load is clients at every member, none of whose requests may fail: one that stays connected, and ones
// that come with the files of the moment, write once and go.
type load struct {
	running   sync.WaitGroup
	stop      context.CancelFunc
	stayed    atomic.Int64 // writes on old connections
	connected atomic.Int64 // writes on new ones
	mu        sync.Mutex
	failures  []error
}

func startLoad(t testing.TB, c *peers.Cluster) *load {
	t.Helper()
	ctx, stop := context.WithCancel(context.Background())
	l := &load{stop: stop}
	t.Cleanup(l.end)
	for _, m := range c.Members {
		staying := m.Client(t)
		l.start(ctx, m, &l.stayed, func(key string) error { return put(staying, key) })
		l.start(ctx, m, &l.connected, func(key string) error { return putAnew(m, key) })
	}
	return l
}

func put(client *clientv3.Client, key string) error {
	ctx, cancel := context.WithTimeout(context.Background(), peers.CallTimeout)
	defer cancel()
	_, err := client.Put(ctx, key, "x")
	return err
}

func putAnew(m *peers.Server, key string) error {
	client, err := clientv3.New(clientv3.Config{
		Endpoints: []string{m.Addr}, TLS: m.ClientTLS(), Logger: zap.NewNop(),
	})
	if err != nil {
		return err
	}
	defer client.Close()
	return put(client, key)
}

func (l *load) start(ctx context.Context, m *peers.Server, count *atomic.Int64, write func(string) error) {
	l.running.Go(func() {
		pause := time.NewTicker(loadPause)
		defer pause.Stop()
		for i := 0; ; i++ {
			select {
			case <-ctx.Done():
				return
			case <-pause.C:
			}
			if err := write(fmt.Sprintf("load/%s/%d", m.Name, i)); err != nil {
				l.mu.Lock()
				l.failures = append(l.failures, fmt.Errorf("%v: %s: %w", time.Now(), m.Name, err))
				l.mu.Unlock()
			}
			count.Add(1)
		}
	})
}

func (l *load) end() {
	l.stop()
	l.running.Wait()
}

// awaitMore waits until some more was written on connections of both kinds.
func (l *load) awaitMore(t testing.TB) {
	t.Helper()
	stayed, connected := l.stayed.Load(), l.connected.Load()
	peers.Eventually(t, func() string {
		if l.stayed.Load() < stayed+30 || l.connected.Load() < connected+30 {
			return "the cluster does not answer the load"
		}
		return ""
	})
}

func (l *load) endAndCheck(t *testing.T) {
	t.Helper()
	l.end()
	for i, err := range l.failures {
		if i == 5 {
			t.Fatalf("and %d more failures", len(l.failures)-i)
		}
		t.Error(err)
	}
	t.Logf("%d writes on old connections, %d on new ones", l.stayed.Load(), l.connected.Load())
}

// Certificates, with the same keys and with new ones, and the list of revoked ones take effect at all
// members without a restart and without a failed request.
func TestCertificatesAndListRotateUnderLoad(t *testing.T) {
	forPrograms(t, func(t *testing.T, programs []peers.Program) {
		a := newAuthority(t)
		a.Run("client", "thief")
		c := peers.StartClusterAt(t, a.Site, programs)
		l := startLoad(t, c)
		l.awaitMore(t)
		for _, renew := range [][]string{{"renew", "--all"}, {"renew", "--new-key", "--all"}} {
			before := shown(t, a, c)
			a.Run(renew...)
			expectNew(t, a, c, before)
			l.awaitMore(t)
		}
		expectServed(t, c, a.Client("thief")())
		a.Run("revoke", "clients/thief/client")
		expectRefused(t, c, a.Client("thief")(), "EOF", "bad certificate")
		l.awaitMore(t)
		l.endAndCheck(t)
		restartEach(t, c)
	})
}

// The authority itself is replaced without a restart and without a failed request. etcd reads its own
// once, so no member is one.
func TestAuthorityRotatesUnderLoad(t *testing.T) {
	if filepath.Base(peers.Kvorum(t)) == "etcd" {
		t.Skip("etcd cannot")
	}
	a := newAuthority(t)
	c := peers.StartClusterAt(t, a.Site, []peers.Program{ourProgram, ourProgram, ourProgram})
	old := peers.ClientOf(a.copyOf("clients/root"))
	left := watchWith(t, c.Members[0], old())
	l := startLoad(t, c)
	l.awaitMore(t)
	a.Run("new-ca")
	l.awaitMore(t)
	before := shown(t, a, c)
	a.Run("renew", "--new-key", "--all")
	expectNew(t, a, c, before)
	l.awaitMore(t)
	a.Run("retire-ca")
	// The load continues until the old CA has lost its connections.
	expectClosed(t, left)
	l.awaitMore(t)
	withOldPair := old()
	withOldPair.VerifyConnection = a.Client("root")().VerifyConnection
	expectRefused(t, c, withOldPair, "unknown certificate authority", "bad certificate")
	l.endAndCheck(t)
	// Members that meet again do so with what they read since they started.
	restartEach(t, c)
}

// watchWith opens a watch stream that does not reconnect. The channel yields its final error.
func watchWith(t *testing.T, m *peers.Server, config *tls.Config) <-chan error {
	t.Helper()
	conn := peers.MustValue(grpc.NewClient(m.Addr, grpc.WithTransportCredentials(credentials.NewTLS(config))))(t)
	t.Cleanup(func() { conn.Close() })
	stream := peers.MustValue(pb.NewWatchClient(conn).Watch(t.Context()))(t)
	create := &pb.WatchRequest_CreateRequest{CreateRequest: &pb.WatchCreateRequest{Key: []byte("watched")}}
	if err := stream.Send(&pb.WatchRequest{RequestUnion: create}); err != nil {
		t.Fatal(err)
	}
	if created := peers.MustValue(stream.Recv())(t); created.Canceled {
		t.Fatal(created.CancelReason)
	}
	ended := make(chan error, 1)
	go func() {
		_, err := stream.Recv()
		ended <- err
	}()
	return ended
}

func expectClosed(t *testing.T, watch <-chan error) {
	t.Helper()
	select {
	case err := <-watch:
		if status.Code(err) != codes.Unavailable {
			t.Fatalf("the watch ended with %v", err)
		}
	case <-time.After(30 * time.Second):
		t.Fatal("the watch is still open")
	}
}

// No handshake follows the revocation, so each member has to find it by polling.
func TestARevocationDisconnectsAClientAndAMember(t *testing.T) {
	if peers.OriginalUnderTest(t) {
		t.Skip("etcd keeps established connections")
	}
	a := newAuthority(t)
	a.Run("client", "thief")
	c := peers.StartClusterAt(t, a.Site, []peers.Program{ourProgram, ourProgram, ourProgram})
	thief := watchWith(t, c.Members[0], a.Client("thief")())
	bystander := watchWith(t, c.Members[0], a.Client("root")())
	a.Run("revoke", "clients/thief/client", "members/m3/peer")
	expectClosed(t, thief)
	third := c.Members[2]
	peers.Eventually(t, func() string {
		if !strings.Contains(third.MetricsText(t), "\netcd_server_has_leader 0") {
			return "the revoked member still has a leader"
		}
		return ""
	})
	peers.Eventually(t, func() string { // The third member may have been the leader.
		if err := putAnew(c.Members[0], "watched"); err != nil {
			return err.Error()
		}
		return ""
	})
	if err := <-bystander; err != nil {
		t.Errorf("another client's watch ended with %v", err)
	}
	a.Run("renew", "--new-key", "members/m3/peer")
	third.WaitReady()
	expectAt(t, third, "watched", "x")
}

// shown returns the serial numbers of all certificates that the members show to clients and peers.
func shown(t *testing.T, a *authority, c *peers.Cluster) []*big.Int {
	t.Helper()
	var serials []*big.Int
	for _, m := range c.Members {
		for _, addr := range []string{m.Addr, peerAddr(m)} {
			config := a.Client("root")()
			config.ServerName = "127.0.0.1"
			conn, err := tls.DialWithDialer(&net.Dialer{Timeout: peers.CallTimeout}, "tcp", addr, config)
			if err != nil {
				t.Fatalf("%s at %s: %v", m.Name, addr, err)
			}
			serials = append(serials, conn.ConnectionState().PeerCertificates[0].SerialNumber)
			conn.Close()
		}
	}
	return serials
}

func expectNew(t *testing.T, a *authority, c *peers.Cluster, before []*big.Int) {
	t.Helper()
	for i, serial := range shown(t, a, c) {
		if slices.ContainsFunc(before, func(b *big.Int) bool { return b.Cmp(serial) == 0 }) {
			t.Errorf("%s still shows the certificate %x", c.Members[i/2].Name, serial)
		}
	}
}

func expectServed(t *testing.T, c *peers.Cluster, config *tls.Config) {
	t.Helper()
	for _, m := range c.Members {
		mustGet(t, m.URL()+"/version", config)
	}
}

// expectRefused expects that every member refuses, with one of these in the error.
func expectRefused(t *testing.T, c *peers.Cluster, config *tls.Config, errors ...string) {
	t.Helper()
	for _, m := range c.Members {
		saw := seen(m.Addr, config)
		if !slices.ContainsFunc(errors, func(e string) bool { return strings.Contains(saw, e) }) {
			t.Errorf("%s: %s", m.Name, saw)
		}
	}
}

// restartEach restarts the members one by one: each has to find the others, and they it.
func restartEach(t *testing.T, c *peers.Cluster) {
	t.Helper()
	for _, m := range c.Members {
		m.Stop()
		m.Start()
		if err := putAnew(m, "restarted/"+m.Name); err != nil {
			t.Errorf("%s: %v", m.Name, err)
		}
	}
	for _, m := range c.Members {
		expectAt(t, m, "restarted/m3", "x")
	}
}
