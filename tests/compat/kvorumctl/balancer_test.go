package kvorumctl

import (
	"context"
	"net"
	"sync/atomic"
	"testing"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"kvorum/tests/compat/peers"
)

// serveMock returns the address of a gRPC server that rejects the RPCs of unknown services with
// `rejection`. `register` may add services.
func serveMock(t *testing.T, rejection func(method string) error, register func(*grpc.Server)) string {
	listener := peers.MustValue(net.Listen("tcp", "127.0.0.1:0"))(t)
	server := grpc.NewServer(grpc.UnknownServiceHandler(func(_ any, stream grpc.ServerStream) error {
		method, _ := grpc.MethodFromServerStream(stream)
		return rejection(method)
	}))
	register(server)
	go server.Serve(listener)
	t.Cleanup(server.Stop)
	return listener.Addr().String()
}

func TestBalancerSelectsAnUnusableBackendFirst(t *testing.T) {
	t.Parallel()
	c := peers.StartCluster(t, []peers.Program{ours}, "--bcrypt-cost=4")
	voter := c.Members[0]
	learner := c.NewMember(ours, voter)
	peers.MustValue(voter.Client(t).MemberAddAsLearner(peers.WithTimeout(t), []string{learner.PeerURL}))(t)
	learner.Launch()
	awaitStatus(t, "voter learner: learner", endpoints(voter))
	peers.MustValue(voter.Client(t).Put(peers.WithTimeout(t), "k", "v"))(t)
	enableAuth(t, voter)

	leaderless := serveMock(t, func(string) error { return rpctypes.ErrGRPCNoLeader }, func(*grpc.Server) {})
	for name, first := range map[string]string{
		"learner": learner.Addr, "leaderless": leaderless, "paused": silentAddr(t),
	} {
		t.Run(name, func(t *testing.T) {
			// Each command gets a new balancer, so that its first connection goes to `first`.
			balancer := func() string { return roundRobin(t, first, voter.Addr).flag() }
			runJSON(t, 0, "usage", balancer(), asRoot)
			if name != "paused" {
				expectCount(t, runTop(t, 0, balancer(), asRoot), `"error":null`, 2)
			}
		})
	}

	// The console opens a connection of its own after the login.
	balancer := roundRobin(t, voter.Addr, learner.Addr)
	startConsole(t, balancer.flag(), asRoot).
		send("POST", "/v3/kv/range", `{"key":"aw=="}`, "X-Console-Endpoint: "+balancer.addr).
		expect(t, 200, `"count":"1"`)
}

// cutOff reports the status of a member, like one that has just lost its peers.
type cutOff struct {
	pb.UnimplementedMaintenanceServer
	status *pb.StatusResponse
}

func (c *cutOff) Status(context.Context, *pb.StatusRequest) (*pb.StatusResponse, error) {
	return c.status, nil
}

func TestRelayOfTheNextEndpointIsTried(t *testing.T) {
	t.Parallel()
	m := startHidden(t, "http://"+peers.FreeAddr(t), plainSite, []peers.Program{ours, ours, ours})
	member := &cutOff{status: (*pb.StatusResponse)(peers.Status(m[0].Client(t)))}
	var relayed atomic.Bool
	first := serveMock(t, func(method string) error {
		if method != "/kvorumpb.Relay/Ask" {
			return status.Error(codes.Unimplemented, "unknown service")
		}
		relayed.Store(true)
		return status.Error(codes.Unavailable, "kvorum: relay: the member did not respond")
	}, func(server *grpc.Server) { pb.RegisterMaintenanceServer(server, member) })

	// The mock reports no activity, and the third member needs the relay of the second.
	output := runTop(t, 10, "--endpoints="+first, endpoints(m[1]))
	expectCount(t, output, `"error":null`, 2)
	if !relayed.Load() {
		t.Error("the first endpoint was not asked to relay")
	}
}

func TestRelayDoesNotHideAWrongAdvertisedURL(t *testing.T) {
	t.Parallel()
	c := peers.NewClusterAt(t, plainSite, []peers.Program{ours, ours, ours})
	m, wrong := c.Members, "http://"+peers.FreeAddr(t)
	m[2].AddFlags("--advertise-client-urls=" + wrong)
	c.Start()
	for want, given := range map[string][]string{
		"warning": {endpoints(m[0])},
		"healthy": {endpoints(m[0], m[1])}, // Both may be tunnels.
	} {
		if r := awaitStatus(t, allThree+" member-relayed", given...); r.Health != want {
			t.Errorf("%q: want %s: %+v", given, want, r)
		}
	}
	r := awaitStatus(t, allThree+" member-relayed", endpoints(m[0], m[1]), "--endpoints="+wrong)
	if r.Health != "warning" {
		t.Errorf("an advertised URL that the user has given must work: %+v", r)
	}
}
