package healing

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"kvorum/tests/compat/peers"
)

func (c *cluster) withPriorities(priorities ...int) *cluster {
	for i, priority := range priorities {
		if c.members[i].Program != peers.EtcdProgram {
			c.members[i].AddFlags(fmt.Sprintf("--leader-priority=%d", priority))
		}
	}
	return c
}

// notLeading is a check for consistently and peers.Eventually.
func (m *member) notLeading() string {
	if s, err := m.status(); err != nil || s.Leader != s.Header.MemberId {
		return fmt.Sprintf("%s is not the leader: %v %v", m.Name, s, err)
	}
	return ""
}

func (m *member) awaitLeading() {
	m.t.Helper()
	peers.Eventually(m.t, m.notLeading)
}

func (m *member) moveLeader(target *member) {
	m.t.Helper()
	change(m.t, m.MoveLeader, &pb.MoveLeaderRequest{TargetID: target.id()}, "not leader")
	target.awaitLeading()
}

func TestLeadershipFollowsThePriorities(t *testing.T) {
	t.Parallel()
	c := newClusterAt(t, plainSite, kvorums(3)).withPriorities(2, 1, 0).start()
	first, second, last := c.members[0], c.members[1], c.members[2]
	writes := startLoad(t, c.members...)
	first.awaitLeading()
	if text := string(last.kvorumctl("status")); !strings.Contains(text, "Leader priorities: m1 2, m2 1, m3 0.") {
		t.Errorf("the status lacks the priorities:\n%s", text)
	}

	// The choice of an operator holds until the member that has given up the leadership stops.
	first.moveLeader(last)
	consistently(t, silence, last.notLeading)
	if summary := last.awaitFinding("leader-not-preferred"); !strings.Contains(summary, "move-leader") {
		t.Errorf("the finding does not give the reason: %s", summary)
	}
	first.Kill()
	second.awaitLeading()

	// Only the member with priority 0 has the latest writes, so it must win the election.
	first.Launch()
	first.awaitLeading()
	second.Kill()
	writes.awaitProgress()
	first.Kill()
	transfers := last.metric("kvorum_leader_priority_transfers_total")
	second.Launch()
	second.awaitLeading()
	if last.metric("kvorum_leader_priority_transfers_total") == transfers {
		t.Error("the member with priority 0 has not passed the leadership on")
	}
	writes.stopAndCheck(second, last)
}

func TestStoppingLeaderAvoidsPriorityZero(t *testing.T) {
	t.Parallel()
	c := newClusterAt(t, plainSite, kvorums(3)).withPriorities(2, 1, 0).start()
	first, second, last := c.members[0], c.members[1], c.members[2]
	first.awaitLeading()
	// The member with priority 0 is now the one that has been connected longest.
	second.Kill()
	second.Start()
	consistently(t, silence, first.notLeading)
	transfers := last.metric("kvorum_leader_priority_transfers_total")
	first.Stop()
	second.awaitLeading()
	if last.metric("kvorum_leader_priority_transfers_total") != transfers {
		t.Error("the leadership has passed through the member with priority 0")
	}
}

func TestFlappingMemberDoesNotGetTheLeadershipAgain(t *testing.T) {
	t.Parallel()
	c := newClusterAt(t, plainSite, kvorums(3)).withPriorities(2, 1, 1).start()
	flapping, other := c.members[0], c.members[1]
	for range 2 {
		flapping.awaitLeading()
		flapping.put("key", "value")
		consistently(t, electionTimeout, flapping.notLeading)
		flapping.Kill()
		other.put("key", "value")
		flapping.Start()
	}
	leader, _ := c.leader()
	for range 3 {
		consistently(t, silence/2, leader.notLeading)
		flapping.Kill()
		flapping.Start()
	}
	peers.Eventually(t, func() string {
		if summary := leader.awaitFinding("leader-not-preferred"); !strings.Contains(summary, "must stay healthy") {
			return "the finding does not give the reason: " + summary
		}
		return ""
	})
	flapping.awaitLeading()
}

func TestPrioritiesWorkBesideOtherPrograms(t *testing.T) {
	t.Parallel()
	for name, program := range map[string]peers.Program{
		"etcd": peers.EtcdProgram, "former": peers.FormerKvorumProgram,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			programs := []peers.Program{peers.KvorumProgram, program, peers.KvorumProgram}
			c := newClusterAt(t, plainSite, programs).withPriorities(2, 1, 0)
			first, other, last := c.members[0], c.members[1], c.members[2]
			launch(other, last)
			other.awaitLeading()
			if program == peers.EtcdProgram { // kvorum's move-leader would override the priorities.
				change(t, other.MoveLeader, &pb.MoveLeaderRequest{TargetID: last.id()}, "not leader")
				last.awaitLog("transferring leadership to a member with a higher priority", 0)
				other.awaitLeading()
			}
			first.Launch()
			first.awaitLeading()
			consistently(t, silence, first.notLeading)
		})
	}
}

func TestProxyThatForwardsOnlyThePathsOfEtcdIsReported(t *testing.T) {
	t.Parallel()
	c := newClusterAt(t, plainSite, kvorums(3)).withPriorities(2, 2, 2)
	var repaired atomic.Bool
	var founders []string
	for _, m := range c.members {
		target, err := url.Parse(m.PeerURL)
		peers.Must(t, err)
		forward := httputil.NewSingleHostReverseProxy(target)
		proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if strings.HasPrefix(r.URL.Path, "/kvorum/") && !repaired.Load() {
				http.NotFound(w, r)
				return
			}
			forward.ServeHTTP(w, r)
		}))
		// proxy.Close would wait for the end of the Raft streams.
		t.Cleanup(func() { peers.Must(t, proxy.Config.Close()) })
		m.PeerURL = proxy.URL
		founders = append(founders, m.Name+"="+m.PeerURL)
	}
	for _, m := range c.members {
		m.AddFlags("--initial-advertise-peer-urls="+m.PeerURL, "--initial-cluster="+strings.Join(founders, ","))
	}
	first := c.start().members[0]
	first.awaitFinding("peer-requests-failing")
	consistently(t, silence, func() string {
		for _, m := range c.members {
			if m.metric("kvorum_leader_priority_transfers_total") > 0 {
				return m.Name + " has requested the leadership from a member with the same priority"
			}
		}
		return ""
	})
	repaired.Store(true)
	first.awaitStatusText("/kvorum/*", false)
}
