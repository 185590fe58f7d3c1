// Package cluster tries clusters of several members as an operator does: of kvorum alone and mixed
// with etcd v3.7, in both orders. Meanwhile clients read and write (load_test.go). After each test no
// acknowledged write may be missing, all answers have to be such as one copy of the data could have
// given, and all members have to have the same HashKV.
package cluster

import (
	"os/exec"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"kvorum/tests/compat/cluster/netns"
	"kvorum/tests/compat/peers"
)

const ourProgram, etcd = peers.KvorumProgram, peers.EtcdProgram

// programs are what the three members of a cluster run, in the order they start or join.
type programs []peers.Program

// of returns what so many members run: these programs, again and again.
func (p programs) of(members int) programs {
	var all programs
	for i := range members {
		all = append(all, p[i%len(p)])
	}
	return all
}

// forPrograms runs a test on a cluster of kvorum alone and, unless -short, on two that are mixed.
func forPrograms(t *testing.T, test func(*testing.T, programs)) {
	for name, p := range map[string]programs{
		"Kvorum":            {ourProgram, ourProgram, ourProgram},
		"EtcdAndTwoKvorum":  {etcd, ourProgram, ourProgram},
		"KvorumAndTwoEtcds": {ourProgram, etcd, etcd},
	} {
		if testing.Short() && name != "Kvorum" {
			continue
		}
		t.Run(name, func(t *testing.T) { test(t, p) })
	}
}

// onThree runs a test on a started cluster of three under load, and looks afterwards whether all that
// clients were answered can be so, and is there, at all members alike.
func onThree(t *testing.T, test func(*testing.T, *peers.Cluster, *load), flags ...string) {
	forLayouts(t, func(t *testing.T, layout layout) {
		c := layout.start(t, 3, flags...)
		l := startLoad(t, c)
		l.awaitMore(t)
		test(t, c, l)
		l.stopAndCheck(t, running(c)...)
	})
}

func running(c *peers.Cluster) []*peers.Server {
	var members []*peers.Server
	for _, m := range c.Members {
		if m.Running() {
			members = append(members, m)
		}
	}
	return members
}

func mustStatus(t testing.TB, c *clientv3.Client) *pb.StatusResponse {
	t.Helper()
	var s *pb.StatusResponse
	peers.Eventually(t, func() string {
		if s = peers.Status(c); s == nil {
			return "no status"
		}
		return ""
	})
	return s
}

// leaderOf is leaderAmong for once.
func leaderOf(t testing.TB, members ...*peers.Server) *peers.Server {
	t.Helper()
	return peers.LeaderAmong(t, peers.Seats(t, members...)).Server
}

// others returns the members but for one.
func others(members []*peers.Server, but *peers.Server) []*peers.Server {
	var rest []*peers.Server
	for _, m := range members {
		if m != but {
			rest = append(rest, m)
		}
	}
	return rest
}

func id(t testing.TB, m *peers.Server) uint64 {
	t.Helper()
	answer, err := m.Client(t).Status(peers.WithTimeout(t), m.Addr)
	if err != nil {
		t.Fatalf("status of %s: %v", m.Name, err)
	}
	return answer.Header.MemberId
}

// etcdctl runs a command against one member and fails the test if the command does.
func etcdctl(t testing.TB, m *peers.Server, args ...string) string {
	t.Helper()
	out, err := etcdctlTry(t, m, args...)
	if err != nil {
		t.Fatalf("etcdctl %s at %s: %v\n%s", strings.Join(args, " "), m.Name, err, out)
	}
	return out
}

func etcdctlTry(t testing.TB, m *peers.Server, args ...string) (string, error) {
	t.Helper()
	cmd := exec.CommandContext(peers.WithTimeout(t), peers.Tool(t, "etcdctl"),
		append([]string{"--endpoints=" + m.Addr}, args...)...)
	cmd.Env = []string{} // no ETCDCTL_* of the user's
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func TestMain(m *testing.M) { peers.RunTestsOffline(func() int { return netns.Run(m) }) }
