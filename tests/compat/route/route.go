// Package route connects the clients of a test to a server in the ways that deployments do: in
// plain text or with TLS, over a slow link, through nginx or HAProxy, or with the client of gRPC's
// C++ library. The full path is
//
//	client -> front (a proxy or the C++ relay; optional) -> link (optional) -> server
package route

import (
	"crypto/tls"
	"math"
	"net"
	"net/http"
	"slices"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"

	"kvorum/tests/compat/cluster/delay"
	"kvorum/tests/compat/peers"
)

// Route describes one path from a client to a server.
type Route struct {
	Name string
	TLS  bool // whether the server's client port uses TLS

	fullOnly bool // The short form omits the route.
	link     *Link
	front    front
}

// Link is a simulated network in front of the server. The zero value adds no delay and no limit.
type Link struct {
	RTT            time.Duration
	BytesPerSecond int
}

// A front starts a process that forwards to an endpoint, and returns the endpoint of that process.
type front func(t testing.TB, upstream Endpoint) Endpoint

var slowLink = Link{RTT: 50 * time.Millisecond, BytesPerSecond: 8 << 20}

// The routes. Both proxies always accept TLS; their names say how they connect to the server.
var (
	TCP         = Route{Name: "TCP"}
	TLS         = Route{Name: "TLS", TLS: true}
	SlowLink    = Route{Name: "SlowLink", fullOnly: true, link: &slowLink}
	SlowLinkTLS = Route{Name: "SlowLinkTLS", TLS: true, link: &slowLink}
	Nginx       = Route{Name: "Nginx", front: startNginx}
	NginxTLS    = Route{Name: "NginxTLS", TLS: true, fullOnly: true, front: startNginx}
	HAProxy     = Route{Name: "HAProxy", fullOnly: true, front: startHAProxy}
	HAProxyTLS  = Route{Name: "HAProxyTLS", TLS: true, front: startHAProxy}
	Cpp         = Route{Name: "Cpp", fullOnly: true, front: cppRelay()}
	CppTLS      = Route{Name: "CppTLS", TLS: true, front: cppRelay()}

	// Direct routes deliver the client's HTTP/2 frames unchanged.
	Direct = []Route{TCP, TLS, SlowLink, SlowLinkTLS}
	// HTTP routes deliver the client's HTTP requests, including their header fields and bodies.
	HTTP = slices.Concat(Direct, []Route{Nginx, NginxTLS, HAProxy, HAProxyTLS})
	// WithoutLink is for tests that add their own link.
	WithoutLink = []Route{TCP, TLS, Nginx, NginxTLS, HAProxy, HAProxyTLS, Cpp, CppTLS}
	// All routes deliver RPCs.
	All = slices.Concat(HTTP, []Route{Cpp, CppTLS})
)

// Each runs a parallel subtest for each route. The short form uses each proxy, the slow link and
// the C++ client either with or without TLS, not both.
func Each(t *testing.T, routes []Route, test func(t *testing.T, r Route)) {
	for _, r := range routes {
		if r.fullOnly && testing.Short() {
			continue
		}
		t.Run(r.Name, func(t *testing.T) {
			t.Parallel()
			test(t, r)
		})
	}
}

// Over returns the route with its link replaced.
func (r Route) Over(link Link) Route {
	r.link = &link
	return r
}

// Site returns the settings of a server that this route can connect to.
func (r Route) Site(t testing.TB) peers.Site {
	t.Helper()
	if !r.TLS {
		return peers.Site{}
	}
	file := certificateFile(t)
	return peers.Site{ClientTLS: clientTLS, Flags: []string{"--cert-file=" + file, "--key-file=" + file}}
}

// Start starts the server under test and the route to it.
func (r Route) Start(t testing.TB, flags ...string) Endpoint {
	t.Helper()
	return r.To(t, peers.StartKvorumAt(t, r.Site(t), flags...))
}

// StartBoth starts etcd and the server under test, each behind its own instance of the route.
func (r Route) StartBoth(t testing.TB, flags ...string) [2]Endpoint {
	t.Helper()
	// etcd waits up to an election timeout before it serves, even as the only member.
	quickStart := []string{"--heartbeat-interval=20", "--election-timeout=100"}
	reference := peers.StartReferenceAt(t, r.Site(t), append(quickStart, flags...)...)
	return [2]Endpoint{r.To(t, reference), r.Start(t, flags...)}
}

// To starts the route to a running server. The route lasts until the test ends.
func (r Route) To(t testing.TB, s *peers.Server) Endpoint {
	t.Helper()
	e := Endpoint{Name: s.Name, Server: s, Addr: s.Addr, TLS: s.ClientTLS()}
	if r.link != nil {
		e.Link = delay.NewLimitedProxy(t, e.Addr, r.link.RTT/2, r.link.BytesPerSecond)
		e.Addr = e.Link.Addr
	}
	if r.front != nil {
		e = r.front(t, e)
	}
	return e
}

// Endpoint is the client's end of a route.
type Endpoint struct {
	Name   string        // of the server, for messages
	Server *peers.Server // Its own clients bypass the route.
	Addr   string
	TLS    *tls.Config  // nil for plain text
	Link   *delay.Proxy // nil without a link

	dialOptions []grpc.DialOption
}

// URL returns the base URL for HTTP requests.
func (e Endpoint) URL() string {
	if e.TLS != nil {
		return "https://" + e.Addr
	}
	return "http://" + e.Addr
}

// GRPC returns a new gRPC connection. Unlike etcd's client, it does not retry failed RPCs or resume
// streams.
func (e Endpoint) GRPC(t testing.TB) *grpc.ClientConn {
	t.Helper()
	security := insecure.NewCredentials()
	if e.TLS != nil {
		security = credentials.NewTLS(e.TLS)
	}
	conn, err := grpc.NewClient(e.Addr, append([]grpc.DialOption{
		grpc.WithTransportCredentials(security),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(math.MaxInt32)),
	}, e.dialOptions...)...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	return conn
}

// HTTP1 returns an HTTP/1.1 client with its own connections.
func (e Endpoint) HTTP1(t testing.TB) *http.Client {
	transport := &http.Transport{TLSClientConfig: e.TLS}
	t.Cleanup(transport.CloseIdleConnections)
	return &http.Client{Transport: transport}
}

// DialHTTP2 returns a connection on which the caller speaks HTTP/2. With TLS it offers the given
// ALPN protocols, or only "h2" if there are none.
func (e Endpoint) DialHTTP2(t testing.TB, alpn ...string) net.Conn {
	t.Helper()
	conn, err := net.Dial("tcp", e.Addr)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	if e.TLS == nil {
		return conn
	}
	config := e.TLS.Clone()
	if config.NextProtos = alpn; len(alpn) == 0 {
		config.NextProtos = []string{"h2"}
	}
	secured := tls.Client(conn, config)
	if err := secured.HandshakeContext(peers.WithTimeout(t)); err != nil {
		t.Fatalf("TLS handshake with %s: %v", e.Name, err)
	}
	if protocol := secured.ConnectionState().NegotiatedProtocol; protocol != "h2" {
		t.Fatalf("%s selected %q from %q", e.Name, protocol, config.NextProtos)
	}
	return secured
}
