package healing

// These tests verify that --auto-join never creates a second cluster.

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"kvorum/tests/compat/peers"
)

func TestBootstrapNeedsEveryMemberAndGetsAFreshID(t *testing.T) {
	t.Parallel()
	orders := [][3]int{{2, 0, 1}, {1, 2, 0}, {0, 1, 2}, {0, 2, 1}, {1, 0, 2}, {2, 1, 0}}
	if testing.Short() {
		orders = orders[:2]
	}
	c := newCluster(t, 3, "--initial-cluster-state=existing") // The state must be ignored.
	ids := map[uint64]bool{}
	for _, order := range orders {
		first, second, last := c.members[order[0]], c.members[order[1]], c.members[order[2]]
		for _, m := range []*member{first, second} {
			seen := m.Logged("auto-join is waiting")
			m.Launch()
			m.awaitLog("auto-join is waiting", seen)
		}
		consistently(t, silence/2, serving(first, second))
		last.Launch()
		awaitVoters(t, c.members...)
		ids[last.header().ClusterId] = true
		for _, m := range c.members {
			m.wipe()
		}
	}
	if len(ids) != len(orders) {
		t.Errorf("%d bootstraps gave the cluster IDs %v", len(orders), ids)
	}
}

func TestDifferentSettingsPreventABootstrap(t *testing.T) {
	t.Parallel()
	for name, flag := range map[string]func(*cluster) string{
		"Token":       func(*cluster) string { return "--initial-cluster-token=other" },
		"ShorterList": func(c *cluster) string { return initialCluster(c.members[1:]...) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, 3)
			odd := c.members[2]
			odd.AddFlags(flag(c))
			launch(c.members...)
			for _, m := range c.members {
				m.awaitWaiting("settings_differ")
			}
			consistently(t, silence, serving(c.members...))

			odd.Stop()
			odd.AddFlags("--initial-cluster-token=compat", initialCluster(c.members...))
			odd.Launch()
			awaitVoters(t, c.members...)
		})
	}
}

func TestListOfOneBootstrapsOnlyOnRequest(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	first := c.members[0]
	first.Launch()
	first.awaitWaiting("single_member")
	consistently(t, silence, serving(first))
	for path, want := range map[string]int{"/livez": http.StatusOK, "/readyz": http.StatusServiceUnavailable} {
		if code, body := first.get(path); code != want {
			t.Errorf("%s of a waiting member returns %d %s; want %d", path, code, body, want)
		}
	}
	if first.metric("kvorum_auto_join_waiting") != 1 {
		t.Error("the metric does not show that the member is waiting")
	}

	first.Stop()
	first.AddFlags("--auto-join-bootstrap")
	c.start()
	first.put("key", "value")
	if first.metric("kvorum_auto_join_waiting") != 0 {
		t.Error("the metric shows that a serving member is waiting")
	}
}

// The first member of a cluster that has grown still lists only itself.
func TestStaleListOfOneCreatesNoSecondCluster(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, "--auto-join-bootstrap", "--max-learners=2").start()
	first := c.members[0]
	launch(c.newMember(), c.newMember())
	awaitVoters(t, c.members...)
	clusterID := first.header().ClusterId

	first.wipe()
	first.AddFlags("--auto-join-bootstrap=false")
	first.Launch()
	consistently(t, silence, func() string {
		if s, err := first.status(); err == nil && s.Header.ClusterId != clusterID {
			return "the wiped member has created a second cluster"
		}
		return ""
	})
}

// The members that have joined since contact the first one before it may bootstrap.
func TestLeftoverAutoJoinBootstrapRejoinsARunningCluster(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, "--auto-join-bootstrap", "--max-learners=2").start()
	first := c.members[0]
	first.put("key", "value")
	launch(c.newMember(), c.newMember())
	awaitVoters(t, c.members...)

	first.wipe()
	first.Launch()
	awaitVoters(t, c.members...)
	first.expectValue("key", "value")
}

func TestTwoWipedMembersWaitForTheSurvivor(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, "--max-learners=2").start()
	survivor, wiped := c.leader()
	survivor.put("key", "only copy")
	clusterID := survivor.header().ClusterId
	unchanged := survivor.membershipChange()
	for _, m := range wiped {
		m.wipe()
	}
	launch(wiped...)
	for _, m := range wiped {
		entry := m.awaitWaiting("quorum_lost")
		if !strings.Contains(fmt.Sprint(entry["next-step"]), "recover-quorum") {
			t.Errorf("the log of %s lacks the recovery steps: %v", m.Name, entry)
		}
	}
	consistently(t, silence, anyOf(serving(wiped...), unchanged))
	survivor.expectValue("key", "only copy")

	// They must not take the survivor's absence for a lack of data either.
	survivor.Stop()
	consistently(t, silence/2, serving(wiped...))

	survivor.AddFlags("--force-new-cluster")
	survivor.Launch()
	awaitVoters(t, c.members...)
	for _, m := range wiped {
		m.expectValue("key", "only copy")
		if m.header().ClusterId != clusterID {
			t.Errorf("%s is in another cluster", m.Name)
		}
	}
}

func TestPeersOfDifferentClustersMeanWaiting(t *testing.T) {
	t.Parallel()
	one, other := newCluster(t, 1, "--auto-join-bootstrap"), newCluster(t, 1, "--auto-join-bootstrap")
	a, b := one.members[0], other.members[0]
	launch(a, b)
	awaitVoters(t, a)
	awaitVoters(t, b)
	unchanged := anyOf(a.membershipChange(), b.membershipChange())
	joiner := one.newMember()
	joiner.AddFlags(initialCluster(a, joiner) + ",other=" + b.PeerURL)
	joiner.Launch()
	joiner.awaitWaiting("different_clusters")
	consistently(t, silence, anyOf(serving(joiner), unchanged))
}

func TestBootstrapResumesAfterKills(t *testing.T) {
	t.Parallel()
	for round := range max(1, peers.Rounds(9)) {
		c := newCluster(t, 3)
		l := startLoad(t, c.members...)
		launch(c.members...)
		victim := c.members[round%3]
		victim.killAt(0, "auto-join is waiting")
		victim.Launch()
		victim.killAt(0, "auto-join is bootstrapping a new cluster", "auto-join is joining the cluster")
		for _, m := range c.members {
			m.Kill()
		}
		c.start()
		l.stopAndCheck(c.members...)
		for _, m := range c.members {
			m.Kill()
		}
	}
}
