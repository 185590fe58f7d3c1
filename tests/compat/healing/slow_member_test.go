package healing

// These tests cover members that are slow, frozen or nearly full (docs/slow-cluster.md#one-member-is-slow).

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"sync"
	"syscall"
	"testing"
	"time"

	"kvorum/tests/compat/peers"
)

const (
	slowCondition       = `kvorum_health_condition{condition="member_slow"}`
	starvationTransfers = "kvorum_leader_starvation_transfers_total"
)

// With these flags, the faults below cause no election, even on a loaded host.
var longTimeouts = []string{"--election-timeout=2000", "--heartbeat-interval=100"}

// starve lets the member run for 50 ms in every 600, until the returned function is called.
func (m *member) starve() (end func()) {
	ctx, cancel := context.WithCancel(m.t.Context())
	pid := m.Pid()
	signal := func(signal syscall.Signal, wait time.Duration) {
		if err := syscall.Kill(pid, signal); err != nil {
			m.t.Errorf("signalling %s: %v", m.Name, err)
		}
		<-time.After(wait)
	}
	var running sync.WaitGroup
	running.Go(func() {
		for ctx.Err() == nil {
			signal(syscall.SIGSTOP, 550*time.Millisecond)
			signal(syscall.SIGCONT, 50*time.Millisecond)
		}
	})
	end = func() { cancel(); running.Wait() }
	m.t.Cleanup(end)
	return end
}

// expectNamed waits for the finding, and checks that it names only `slow`, with the evidence.
func expectNamed(t *testing.T, slow *member, evidence string, others ...*member) {
	t.Helper()
	slow.awaitLog("this member is slow", 0)
	summary := others[0].awaitFinding("member-slow")
	t.Log(summary)
	if !regexp.MustCompile(slow.Name+" is slow.*"+evidence).MatchString(summary) || slow.metric(slowCondition) != 1 {
		t.Errorf("the finding or the metric does not name %s with %q", slow.Name, evidence)
	}
	for _, m := range others {
		if m.metric(slowCondition) != 0 {
			t.Errorf("%s is named too", m.Name)
		}
	}
}

func TestLeaderWithASlowDiskIsNamedAndStays(t *testing.T) {
	t.Parallel()
	site := func(int) peers.Site { return peers.Site{Disk: peers.SlowDisk(t)} }
	c := newClusterAt(t, site, kvorums(3), longTimeouts...).start()
	leader, followers := c.leader()
	writes := startLoad(t, followers[0])
	leader.Disk().SetDelay(400 * time.Millisecond)
	expectNamed(t, leader, `WAL syncs take \d{3,} ms, compared with`, followers...)
	leader.Disk().SetDelay(0)
	leader.awaitLog("this member is no longer slow", 0)
	consistently(t, 0, leader.notLeading)
	writes.stopAndCheck(c.members...)
}

func TestMemberWhoseLinksSlowDownIsNamed(t *testing.T) {
	t.Parallel()
	h := newHosts(t, 3, 3, longTimeouts...)
	line := h.network.NewDelayLine(150 * time.Millisecond)
	leader, _ := h.start().leader()
	consistently(t, 8*time.Second, leader.notLeading) // Two probes measure the normal round trips.
	line.Connect(h.network.Hosts[:1], h.network.Hosts[1:])
	expectNamed(t, h.members[0], `round trips to all peers have grown by \d{3} ms`, h.members[1:]...)
}

func TestStarvedLeaderYieldsOnlyOnce(t *testing.T) {
	t.Parallel()
	c := newClusterAt(t, plainSite, kvorums(3), longTimeouts...).withPriorities(3, 2, 1).start()
	first, second, third := c.members[0], c.members[1], c.members[2]
	first.awaitLeading()
	writes := startLoad(t, third)
	began := time.Now()
	end := first.starve()
	second.awaitLeading()
	t.Logf("the leadership has moved after %v", time.Since(began))
	end()
	if first.metric(starvationTransfers) == 0 {
		t.Fatal("an election has replaced the starved leader")
	}

	// Neither a priority nor the next starvation moves it again, even after a restart.
	first.Stop()
	first.Start()
	third.awaitStatusText("recently_starved", true)
	term := third.header().RaftTerm
	end = second.starve()
	second.awaitLog("this member is slow", 0)
	third.awaitStatusText("the starvation follows the leadership", true)
	end()
	if now := third.header().RaftTerm; now != term {
		t.Errorf("the term has changed from %d to %d", term, now)
	}
	writes.stopAndCheck(c.members...)
}

func TestStoppingLeaderAvoidsAFrozenVoter(t *testing.T) {
	t.Parallel()
	for name, program := range map[string]peers.Program{"kvorum": peers.KvorumProgram, "etcd": peers.EtcdProgram} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newClusterAt(t, plainSite, slices.Insert(kvorums(2), 1, program), longTimeouts...)
			leader, frozen, last := c.members[0], c.members[1], c.members[2]
			c.withPriorities(1, 1, 0).start()
			peers.Eventually(t, func() string {
				if frozen.notLeading() == "" {
					frozen.moveLeader(leader)
				}
				return leader.notLeading()
			})
			consistently(t, 3*time.Second, leader.notLeading)
			want := fmt.Sprintf("%x", last.id())
			frozen.Pause()
			defer frozen.Resume()
			leader.Stop()
			if got := leader.Entries("leadership transfer finished"); len(got) != 1 || got[0]["new-leader-member-id"] != want {
				t.Errorf("the transfers are %v; want one to %s", got, want)
			}
		})
	}
}

func TestNearlyFullLearnerIsNotPromoted(t *testing.T) {
	t.Parallel()
	if err := exec.Command("unshare", "--mount", "true").Run(); err != nil {
		t.Skipf("cannot create a mount namespace: %v", err)
	}
	c := newCluster(t, 3, "--election-timeout=1000").start()
	leader, _ := c.leader()
	learner := c.newMember()
	// Beside its WAL, the learner has enough space to accept writes.
	peers.Must(t, os.MkdirAll(learner.DataDir, 0o700))
	learner.Wrap("unshare", "--mount", "sh", "-c", `mount -t tmpfs -o size=170m,mode=700 tmpfs "$0" && exec "$@"`, learner.DataDir)
	learner.Launch()
	peers.Eventually(t, func() string {
		if entry := leader.entryOf(learner); entry != nil && !entry.IsLearner {
			t.Fatal("the learner was promoted")
		}
		if !slices.ContainsFunc(c.members, func(m *member) bool { return m.LoggedPart("has a nearly full disk") > 0 }) {
			return "the leader has not logged why it waits"
		}
		return ""
	})
	consistently(t, silence/2, leader.membershipChange())
	peers.Must(t, exec.Command("nsenter", "--mount", "--target", fmt.Sprint(learner.Pid()),
		"mount", "-o", "remount,size=400m", learner.DataDir).Run())
	awaitVoters(t, c.members...)
}

func TestLearnerWithTheSmallestWALVolumeIsPromoted(t *testing.T) {
	t.Parallel()
	if err := exec.Command("unshare", "--mount", "true").Run(); err != nil {
		t.Skipf("cannot create a mount namespace: %v", err)
	}
	c := newCluster(t, 3, "--election-timeout=1000").start()
	learner := c.newMember()
	learner.Wrap("unshare", "--mount", "sh", "-c",
		`mount -t tmpfs -o size=226m,mode=700 tmpfs "$0" && exec "$@" --wal-dir="$0/wal"`, t.TempDir())
	learner.Launch()
	awaitVoters(t, c.members...)
}
