package cluster

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"kvorum/tests/compat/peers"
)

// memberAdd adds a member as `etcdctl member add` does, patiently: until a member added before it is
// connected to all, the cluster refuses.
func memberAdd(t testing.TB, at, m *peers.Server, flags ...string) {
	t.Helper()
	args := append([]string{"member", "add", m.Name, "--peer-urls=" + m.PeerURL}, flags...)
	peers.Eventually(t, func() string {
		out, err := etcdctlTry(t, at, args...)
		if err == nil {
			return ""
		}
		if !strings.Contains(out, "unhealthy cluster") {
			t.Fatalf("member add %s: %s", m.Name, out)
		}
		return out
	})
}

// join adds a member to those that are present and starts it.
func join(t testing.TB, c *peers.Cluster, program peers.Program, present ...*peers.Server) *peers.Server {
	t.Helper()
	m := c.NewMember(program, present...)
	memberAdd(t, present[0], m)
	m.Start()
	return m
}

// wipe takes a member's directory away, and brings the member back as a new one of its name and address.
func wipe(t testing.TB, m *peers.Server, rest ...*peers.Server) {
	t.Helper()
	old := id(t, m)
	m.Kill()
	if err := os.RemoveAll(m.DataDir); err != nil {
		t.Fatal(err)
	}
	memberRemove(t, rest[0], old)
	m.JoinsExisting(rest...)
	memberAdd(t, rest[0], m)
	m.Start()
	if now := id(t, m); now == old {
		t.Errorf("%s came back as %x", m.Name, now)
	}
}

func memberRemove(t testing.TB, at *peers.Server, id uint64) {
	t.Helper()
	peers.Eventually(t, func() string {
		out, err := etcdctlTry(t, at, "member", "remove", fmt.Sprintf("%x", id))
		if err != nil {
			return out
		}
		return ""
	})
}

func TestGrowthFromOneToThree(t *testing.T) {
	forLayouts(t, func(t *testing.T, layout layout) {
		c := layout.start(t, 1)
		l := startLoad(t, c)
		for _, program := range layout.programs[1:] {
			l.awaitMore(t)
			m := join(t, c, program, c.Members...)
			l.at(t, m)
			if _, err := m.Client(t).Put(peers.WithTimeout(t), "joined", m.Name); err != nil {
				t.Fatalf("writing at %s: %v", m.Name, err)
			}
			expect(t, c.Members[0], "joined", m.Name)
		}
		l.stopAndCheck(t, c.Members...)
		c.Members[0].Kill() // the two that joined are a quorum by themselves
		putAtAll(t, c, "the last two", running(c)...)
		c.Members[0].Start()
		l.stopAndCheck(t, c.Members...)
	})
}

func TestLearnerBecomesVoter(t *testing.T) {
	forLayouts(t, func(t *testing.T, layout layout) {
		c := layout.start(t, 2)
		l := startLoad(t, c)
		learner := c.NewMember(layout.programs[2], c.Members...)
		memberAdd(t, c.Members[0], learner, "--learner")
		learner.Start()
		if answer := peers.Status(learner.Client(t)); answer == nil || !answer.IsLearner {
			t.Errorf("status of the learner: %v", answer)
		}
		if _, err := learner.Client(t).Get(peers.WithTimeout(t), "x"); err == nil ||
			!strings.Contains(err.Error(), "rpc not supported for learner") {
			t.Errorf("a read at the learner: %v", err)
		}
		promote(t, c.Members[1], learner)
		peers.Eventually(t, func() string {
			if _, err := learner.Client(t).Put(peers.WithTimeout(t), "promoted", "yes"); err != nil {
				return err.Error()
			}
			return ""
		})
		l.awaitMore(t)
		l.stopAndCheck(t, c.Members...)
	})
}

// promote makes a learner a voter, as soon as it is in sync.
func promote(t testing.TB, at, learner *peers.Server) {
	t.Helper()
	learnerID := fmt.Sprintf("%x", id(t, learner))
	peers.Eventually(t, func() string {
		out, err := etcdctlTry(t, at, "member", "promote", learnerID)
		if err == nil {
			return ""
		}
		if !strings.Contains(out, "in sync") {
			t.Fatalf("promoting: %s", out)
		}
		return out
	})
}

// A member that is removed ends well, and its directory is of no more use.
func TestRemovedMemberEnds(t *testing.T) {
	for name, pick := range map[string]func(*testing.T, *peers.Cluster) *peers.Server{
		"Follower": func(t *testing.T, c *peers.Cluster) *peers.Server {
			return others(c.Members, leaderOf(t, c.Members...))[0]
		},
		"Leader": func(t *testing.T, c *peers.Cluster) *peers.Server { return leaderOf(t, c.Members...) },
	} {
		t.Run(name, func(t *testing.T) {
			onThree(t, func(t *testing.T, c *peers.Cluster, l *load) {
				m := pick(t, c)
				rest := others(c.Members, m)
				memberRemove(t, rest[0], id(t, m))
				if code := m.WaitExit(); code != 0 {
					t.Errorf("%s ended with %d", m.Name, code)
				}
				leaderOf(t, rest...)
				l.awaitMore(t)
				m.Launch()
				m.WaitExit() // etcd's status depends on how far its start got
				if m.Logged("data-dir used by this member must be removed") == 0 {
					t.Errorf("%s does not say why it ended", m.Name)
				}
			})
		})
	}
}

func TestDeadMemberReplaced(t *testing.T) {
	forLayouts(t, func(t *testing.T, layout layout) {
		c := layout.start(t, 3)
		dead := c.Members[2]
		deadID := id(t, dead)
		l := startLoad(t, c)
		dead.Kill()
		l.awaitMore(t)
		memberRemove(t, c.Members[0], deadID)
		l.at(t, join(t, c, layout.programs[2], c.Members[:2]...))
		l.awaitMore(t)
		l.stopAndCheck(t, running(c)...)
		list := etcdctl(t, c.Members[3], "member", "list")
		if strings.Count(list, "started") != 3 || strings.Contains(list, dead.PeerURL) {
			t.Errorf("members:\n%s", list)
		}
	})
}

// A disk is lost, a follower's and then the leader's, and with it who the member was.
func TestWipedMemberReplaced(t *testing.T) {
	onThree(t, func(t *testing.T, c *peers.Cluster, l *load) {
		for _, pick := range []func() *peers.Server{
			func() *peers.Server { return others(c.Members, leaderOf(t, c.Members...))[0] },
			func() *peers.Server { return leaderOf(t, c.Members...) },
		} {
			m := pick()
			wipe(t, m, others(c.Members, m)...)
			l.awaitMore(t)
		}
	})
}
