package healing

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"kvorum/tests/compat/peers"
)

const replacedMessage = "auto-join removed a dead member"

func replacementFlags(size int) []string {
	return []string{
		"--auto-join", "--auto-join-insecure",
		fmt.Sprintf("--auto-join-size=%d", size), "--auto-join-replace-after=" + silence.String(),
	}
}

// launchWithSeed starts a member whose list has nothing but this URL.
func (m *member) launchWithSeed(url string) {
	m.AddFlags("--initial-cluster=seed=" + url)
	m.Launch()
}

func TestEveryHostIsReplacedUnderLoad(t *testing.T) {
	t.Parallel()
	for _, size := range []int{3, 5} {
		t.Run(fmt.Sprint(size), func(t *testing.T) {
			t.Parallel()
			if size > 3 {
				peers.FullOnly(t)
			}
			// The successors need a snapshot.
			h := newHosts(t, size, 2*size,
				append(replacementFlags(size), "--snapshot-count=500", "--snapshot-catchup-entries=100")...)
			h.start()
			for range size {
				h.newMember()
			}
			writes := startLoad(t, h.members...)
			for i, victim := range h.members[:size] {
				writes.awaitProgress()
				h.cutPower(victim)
				victim.wipe()
				h.members[size+i].launchWithSeed(h.members[size+i-1].PeerURL)
				awaitVoters(t, h.members[i+1:size+i+1]...)
			}
			writes.stopAndCheck(h.members[size:]...)
		})
	}
}

func TestReplacementNeedsASuccessorAndShowsEachStep(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, replacementFlags(3)...)
	logs := t.TempDir()
	for _, m := range c.members {
		m.AddFlags("--audit-log=" + filepath.Join(logs, m.Name))
	}
	leader, followers := c.start().leader()
	unchanged := leader.membershipChange()

	spare := c.newMember()
	spare.Launch()
	spare.awaitWaiting("cluster_full")
	leader.awaitFinding("newcomer-waiting")
	spare.Kill()

	dead := followers[0].id()
	followers[0].Kill()
	leader.awaitFinding("replacement-waiting")
	if count := leader.metric("kvorum_auto_join_dead_voters"); count != 1 {
		t.Errorf("the leader counts %v dead voters", count)
	}
	consistently(t, silence, unchanged)

	spare.Launch()
	awaitVoters(t, leader, followers[1], spare)
	leader.awaitLog(replacedMessage, 0)
	leader.Stop()
	audit, err := os.ReadFile(filepath.Join(logs, leader.Name))
	peers.Must(t, err)
	var steps []string
	for line := range strings.Lines(string(audit)) {
		for _, method := range []string{"MemberAdd", "MemberPromote", "MemberRemove"} {
			if strings.Contains(line, method) && strings.Contains(line, `"change"`) {
				steps = append(steps, method)
			}
		}
	}
	if !slices.Equal(steps, []string{"MemberAdd", "MemberPromote", "MemberRemove"}) ||
		!strings.Contains(string(audit), fmt.Sprintf("%x", dead)) {
		t.Errorf("the audit log has the changes %v:\n%s", steps, audit)
	}
	if !strings.Contains(string(audit), `"reason":"replaced"`) {
		t.Errorf("the audit log lacks the reason for the removal:\n%s", audit)
	}
}

func TestReplacedMemberReturnsAsANewcomerButARemovedOneStaysOut(t *testing.T) {
	t.Parallel()
	h := newHosts(t, 3, 4, replacementFlags(3)...)
	leader, followers := h.start().leader()
	returning, other := followers[0], followers[1]
	const value = "only in the old files, too"
	returning.put("key", value)
	oldID := returning.id()
	spare := h.newMember()
	spare.Launch()

	h.isolate(returning)
	awaitVoters(t, leader, other, spare)
	// The members remember the replacement across restarts.
	for _, m := range []*member{leader, other, spare} {
		m.Stop()
		m.Start()
	}
	h.network.Heal()
	returning.awaitWaiting("cluster_full")
	segments := returning.files(fmt.Sprintf("replaced-%x/member/wal/*.wal", oldID))
	if len(segments) != 1 {
		t.Fatalf("the old data has the segments %v", segments)
	}
	if wal, err := os.ReadFile(segments[0]); !strings.Contains(string(wal), value) {
		t.Fatalf("the old WAL lacks the value: %v", err)
	}

	change(t, leader.MemberRemove, &pb.MemberRemoveRequest{ID: other.id()}, "member not found")
	for range 2 {
		if code := other.WaitExit(); code != 0 || len(other.files("replaced-*")) != 0 {
			t.Fatalf("the removed member exited with code %d: %s", code, other.LastLine(`"msg"`))
		}
		awaitVoters(t, leader, spare, returning)
		other.Launch()
	}
	returning.expectValue("key", value)
	leader.awaitFinding("replaced-copy")
}

// The only peers that the member knows have been replaced too, and its list has been updated.
func TestReplacedMemberFindsItsClusterAfterAllItsPeersAreGone(t *testing.T) {
	t.Parallel()
	peers.FullOnly(t)
	c := newCluster(t, 3, replacementFlags(3)...).start()
	for i := range 3 {
		c.members[i].Kill()
		c.newMember().Launch()
		awaitVoters(t, c.members[i+1:]...)
	}
	c.members[0].launchWithSeed(c.members[5].PeerURL)
	c.members[0].awaitWaiting("cluster_full")
}

func TestNewcomerTriesEveryAddressOfANameAndFoundsNothing(t *testing.T) {
	t.Parallel()
	h := newHosts(t, 3, 5, replacementFlags(3)...)
	first, second := h.newMember(), h.newMember()
	var table strings.Builder
	for _, m := range slices.Backward(h.members) {
		address := h.hostsOf(m)[0].IP
		m.PeerURL = "http://" + address + ":2380"
		m.AddFlags("--listen-peer-urls="+m.PeerURL, "--initial-advertise-peer-urls="+m.PeerURL)
		fmt.Fprintf(&table, "%s group.test\n", address)
	}
	etc := t.TempDir()
	peers.Must(t, os.WriteFile(filepath.Join(etc, "hosts"), []byte(table.String()), 0o600))
	peers.Must(t, os.WriteFile(filepath.Join(etc, "host.conf"), []byte("multi on\n"), 0o600))
	for _, m := range []*member{first, second} {
		m.Wrap("unshare", "--mount", "sh", "-c",
			`for f in hosts host.conf; do mount --bind "$0/$f" "/etc/$f" || exit; done; exec "$@"`, etc)
		m.launchWithSeed("http://group.test:2380")
	}
	first.awaitWaiting("not_listed")
	consistently(t, silence/2, serving(first, second))

	founders := h.members[:3]
	for _, m := range founders {
		m.AddFlags(initialCluster(founders...))
	}
	launch(founders...)
	first.awaitWaiting("cluster_full")
	second.awaitWaiting("cluster_full")
}

func TestSuccessorMayHaveTheAddressOfTheDeadMember(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, replacementFlags(3)...).start()
	leader, followers := c.leader()
	followers[0].Kill()
	followers[0].wipe()
	followers[0].AddFlags("--name=successor")
	followers[0].launchWithSeed(leader.PeerURL)
	leader.awaitLog(replacedMessage, 0)
	awaitVoters(t, c.members...)
}
