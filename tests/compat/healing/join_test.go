package healing

// These tests cover joining a running cluster and replacing a former member.

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"kvorum/tests/compat/peers"
)

func TestClusterHealsAndGrowsUnderLoad(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3)
	founders := c.members
	newcomers := []*member{c.newMember(), c.newMember()}
	l := startLoad(t, c.members...)
	order := rand.Perm(len(founders))
	t.Logf("start order: %v", order)
	for _, i := range order {
		founders[i].Launch()
		founders[i].get("/livez")
	}
	awaitVoters(t, founders...)
	l.awaitProgress()

	wiped, _ := c.leader()
	formerID := wiped.id()
	wiped.wipe()
	wiped.Launch()
	l.awaitProgress()
	awaitVoters(t, founders...)
	if wiped.id() == formerID {
		t.Fatal("the wiped member has its former ID")
	}

	damaged := founders[0]
	if damaged == wiped {
		damaged = founders[1]
	}
	formerID = damaged.id()
	d := damaged.stopAndDamageWAL()
	damaged.Launch()
	l.awaitProgress()
	awaitVoters(t, founders...)
	if damaged.id() == formerID || !d.isIn(damaged.copyDir()) {
		t.Fatal("the damaged member has its former ID, or has not kept its files")
	}

	launch(newcomers...)
	peers.Eventually(t, func() string {
		learners, voters := 0, 0
		for _, entry := range wiped.membership() {
			if entry.IsLearner {
				learners++
			} else {
				voters++
			}
		}
		if learners > 1 {
			t.Fatalf("%d learners exceed --max-learners", learners)
		}
		if voters < len(c.members) {
			return fmt.Sprintf("the cluster has %d voters", voters)
		}
		return ""
	})
	awaitVoters(t, c.members...)
	l.stopAndCheck(c.members...)
}

func TestFormerMemberIsReplacedOnlyAfterItsSilence(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3).start()
	leader, followers := c.leader()
	wiped := followers[0]
	formerID := wiped.id()
	lastHeard := time.Now() // The member forwards the next write, so it is heard after this time.
	wiped.put("key", "value")
	wiped.wipe()
	wiped.Launch()
	peers.Eventually(t, func() string {
		list := leader.membership()
		if len(list) > len(c.members) {
			t.Fatalf("the new member was added before the former one was removed: %v", list)
		}
		for _, entry := range list {
			if entry.ID == formerID {
				return "the former member has not been removed"
			}
		}
		return ""
	})
	// The leader may count in ticks, and a tick may have been almost over.
	if took := time.Since(lastHeard); took < silence-electionTimeout/2 {
		t.Errorf("the former member was removed after only %v", took)
	}
	awaitVoters(t, c.members...)
	wiped.expectValue("key", "value")
}

// A copy of a member's configuration is started on another host.
func TestMemberIsNotReplacedUnlessItsURLReachesTheJoiner(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3).start()
	leader, followers := c.leader()
	original := followers[0]
	founders := c.members
	unchanged := leader.membershipChange()
	twin := c.newMember("--name="+original.Name, "--initial-advertise-peer-urls="+original.PeerURL,
		initialCluster(founders...))
	twin.Launch()
	twin.awaitWaiting("former_member_active", "url_unverified")
	consistently(t, silence/2, anyOf(serving(twin), unchanged))

	original.Kill()
	consistently(t, silence*3/2, anyOf(serving(twin), unchanged))
	twin.awaitWaiting("url_unverified")
	original.Launch()
	awaitVoters(t, founders...)
}

func TestWipedMemberWaitsWhileAnotherIsDown(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3).start()
	leader, followers := c.leader()
	wiped, down := followers[0], followers[1]
	leader.put("key", "value")
	unchanged := leader.membershipChange()
	down.Kill()
	wiped.wipe()
	wiped.Launch()
	consistently(t, silence*3/2, anyOf(serving(wiped), unchanged))
	down.Launch()
	awaitVoters(t, c.members...)
	wiped.expectValue("key", "value")
}

func TestTwoOfFiveAreReplacedAtOnce(t *testing.T) {
	peers.FullOnly(t)
	t.Parallel()
	c := newCluster(t, 5).start()
	l := startLoad(t, c.members...)
	l.awaitProgress()
	leader, followers := c.leader()
	leader.wipe()
	followers[0].wipe()
	launch(leader, followers[0])
	l.awaitProgress()
	awaitVoters(t, c.members...)
	l.stopAndCheck(c.members...)
}

// If the learner became a voter, the single member would lose its quorum.
func TestLearnerThatDiesIsNotPromoted(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, "--auto-join-bootstrap").start()
	first, joiner := c.members[0], c.newMember()
	joiner.Launch()
	joiner.killAt(0, "auto-join is joining the cluster")
	consistently(t, silence, func() string {
		if entry := first.entryOf(joiner); entry != nil && !entry.IsLearner {
			return "a dead learner was promoted"
		}
		return ""
	})
	first.put("key", "value")
	joiner.Launch()
	awaitVoters(t, c.members...)
	for _, kind := range []string{"add", "promote"} {
		if count := first.metric(`kvorum_auto_join_changes_total{change="` + kind + `"}`); count < 1 {
			t.Errorf("the leader has counted %v changes of the kind %s", count, kind)
		}
	}
}

func TestJoinerWithAnotherTokenIsRefused(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, "--auto-join-bootstrap").start()
	unchanged := c.members[0].membershipChange()
	joiner := c.newMember("--initial-cluster-token=other")
	joiner.Launch()
	joiner.awaitWaiting("settings_differ")
	consistently(t, silence/2, anyOf(serving(joiner), unchanged))
}

func TestRemovedMemberStaysOutUntilItIsEmptied(t *testing.T) {
	t.Parallel()
	for _, running := range []bool{true, false} {
		t.Run(fmt.Sprintf("Running=%t", running), func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, 3).start()
			leader, followers := c.leader()
			removed := followers[0]
			id := removed.id()
			if !running {
				removed.Stop()
			}
			change(t, leader.MemberRemove, &pb.MemberRemoveRequest{ID: id}, "member not found")
			unchanged := leader.membershipChange()
			for range 2 {
				if !removed.Running() {
					removed.Launch()
				}
				if code := removed.WaitExit(); code != 0 {
					t.Errorf("the removed member exited with code %d", code)
				}
			}
			if why := unchanged(); why != "" || len(removed.files("member/wal/*.wal")) == 0 {
				t.Fatalf("the removed member has rejoined or lost its WAL: %s", why)
			}
			removed.wipe()
			removed.Launch()
			awaitVoters(t, c.members...)
		})
	}
}

func TestLearnerAddedByAnOperatorStaysALearner(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, "--auto-join-bootstrap").start()
	first, learner := c.members[0], c.newMember()
	change(t, first.MemberAdd, &pb.MemberAddRequest{PeerURLs: []string{learner.PeerURL}, IsLearner: true},
		"Peer URLs already exists")
	addedID := first.entryOf(learner).ID
	expectLastingLearner := func() {
		t.Helper()
		learner.Launch()
		learner.id() // Waits until it serves.
		consistently(t, silence, func() string {
			if entry := first.entryOf(learner); entry == nil || !entry.IsLearner {
				return fmt.Sprintf("the learner's entry is %v", entry)
			}
			return ""
		})
	}
	expectLastingLearner()
	if learner.id() != addedID {
		t.Error("the learner does not use the ID that was added")
	}
	learner.wipe()
	expectLastingLearner()
	if learner.id() == addedID {
		t.Error("the wiped learner has its former ID")
	}
}

func TestClusterWithoutSupportDirectsToMemberAdd(t *testing.T) {
	t.Parallel()
	// Each case has the programs of the members, and the number of them that run with the flag.
	for name, setup := range map[string]struct {
		programs []peers.Program
		withFlag int
	}{
		"WithoutTheFlag": {kvorums(1), 0},
		"Etcd":           {[]peers.Program{peers.EtcdProgram}, 0},
		"OneEtcdOfThree": {append(kvorums(2), peers.EtcdProgram), 2},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newClusterAt(t, plainSite, setup.programs).start()
			for _, m := range c.members[:setup.withFlag] {
				m.Stop()
				m.AddFlags("--auto-join")
				m.Launch()
				awaitVoters(t, c.members...)
			}
			first := c.members[0]
			unchanged := first.membershipChange()
			joiner := c.newMember("--auto-join")
			joiner.Launch()
			entry := joiner.awaitWaiting("unsupported_member")
			if !strings.Contains(fmt.Sprint(entry["next-step"]), "member add") {
				t.Errorf("the log does not mention 'member add': %v", entry)
			}
			consistently(t, silence/2, anyOf(serving(joiner), unchanged))

			change(t, first.MemberAdd, &pb.MemberAddRequest{PeerURLs: []string{joiner.PeerURL}, IsLearner: true},
				"Peer URLs already exists")
			if joiner.id() != first.entryOf(joiner).ID {
				t.Error("the joiner does not use the ID that was added")
			}
		})
	}
}

func TestReplacementResumesAfterTheJoinerIsKilled(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3).start()
	l := startLoad(t, c.members...)
	_, followers := c.leader()
	victim := followers[0]
	d := victim.stopAndDamageWAL()
	steps := []string{
		"auto-join found damaged files; requesting the removal of this member",
		"auto-join moved the damaged files aside",
		"auto-join is joining the cluster",
		"published local member to cluster through raft",
	}
	for i := range steps {
		// A late kill lets the member pass a step, so any later step also counts.
		seen := victim.logged(steps[i:]...)
		victim.Launch()
		victim.killAt(seen, steps[i:]...)
	}
	victim.Launch()
	awaitVoters(t, c.members...)
	if !d.isIn(victim.copyDir()) {
		t.Error("the damaged file was not kept")
	}
	l.stopAndCheck(c.members...)
}

func TestReplacementResumesAfterTheLeaderIsKilled(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3).start()
	l := startLoad(t, c.members...)
	_, followers := c.leader()
	wiped := followers[0]
	wiped.wipe()
	wiped.Launch()
	for _, step := range []string{"auto-join removed a former member", "auto-join added a learner"} {
		var leader *member
		peers.Eventually(t, func() string {
			for _, m := range c.members {
				if m.Logged(step) > 0 {
					leader = m
					return ""
				}
			}
			// The leader may have been killed between proposing the step and logging it.
			if _, err := wiped.status(); err == nil {
				leader, _ = c.leader()
				return ""
			}
			return fmt.Sprintf("no member has logged %q", step)
		})
		leader.Kill()
		leader.Launch()
	}
	awaitVoters(t, c.members...)
	l.stopAndCheck(c.members...)
}
