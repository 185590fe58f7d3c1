package kvorumctl

import (
	"bufio"
	"fmt"
	"io"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"kvorum/tests/compat/peers"
)

// expectMayStop runs `kvorumctl may-stop`, and checks its exit code and a part of its output.
func expectMayStop(t *testing.T, code int, part string, args ...string) {
	t.Helper()
	got := run(t, kvorumctlPath(t), nil, "", slices.Concat([]string{"may-stop", "--timeout=2m"}, args)...)
	if got.code != code || !strings.Contains(got.stdout+got.stderr, part) || (code != 0 && got.stdout != "") {
		t.Fatalf("may-stop %q: want exit code %d and %q: %+v", args, code, part, got)
	}
}

func ownAddress(i int) peers.Site { return peers.Site{IP: fmt.Sprint("127.0.0.", i+2)} }

func TestMayStopGuardsARollingUpgrade(t *testing.T) {
	t.Parallel()
	for name, program := range map[string]peers.Program{"etcd": etcd, "former": peers.FormerKvorumProgram} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := peers.StartClusterAt(t, ownAddress, []peers.Program{program, program, program}, "--bcrypt-cost=4")
			enableAuth(t, c.Members[0])
			entry := endpoints(c.Members[0])
			expectMayStop(t, 2, "pass --user", entry, "m1")
			expectMayStop(t, 2, "authentication failed", entry, "--user=guest:wrong", "m1")
			// The loop does not wait for a member, and its only endpoint is the first to restart.
			for i, m := range c.Members {
				expectMayStop(t, 0, fmt.Sprintf("Member m%d may stop.", i+1),
					entry, "--user=guest:se:cret", ownAddress(i).IP)
				if previous := c.Members[(i+2)%3]; !strings.Contains(previous.MetricsText(t), "_has_leader 1\n") {
					t.Fatalf("%s is not back", previous.Name)
				}
				m.Stop()
				m.Becomes(ours)
				m.Launch()
			}
		})
	}
}

func TestMayStopEndsALoopAtTheFirstBrokenHostOfFive(t *testing.T) {
	t.Parallel()
	m := peers.StartCluster(t, []peers.Program{ours, ours, ours, ours, ours}).Members
	entry := endpoints(m[4])
	expectMayStop(t, 1, "several members", entry, "127.0.0.1")
	expectMayStop(t, 1, "no member", entry, "m6")
	m[0].Stop()
	expectMayStop(t, 1, "Member m1 cannot be reached", entry, "m2", "--timeout=1s")
	expectMayStop(t, 0, `{"mayStop":"`, entry, "m1", "-w=json")

	waiting := exec.CommandContext(t.Context(), kvorumctlPath(t), "may-stop", "--timeout=2m", entry, "m2")
	stderr := bufio.NewReader(peers.MustValue(waiting.StderrPipe())(t))
	peers.Must(t, waiting.Start())
	if line, _ := stderr.ReadString('\n'); !strings.HasPrefix(line, "Waiting: Member m1 cannot be reached") {
		t.Errorf("the first line is %q", line)
	}
	m[0].Launch()
	rest := string(peers.MustValue(io.ReadAll(stderr))(t))
	if err := waiting.Wait(); err != nil || !strings.Contains(rest, "Member m1 has just started.") {
		t.Errorf("%v: %s", err, rest)
	}

	// A loop that repairs the members must get past those that are down, while the others are a quorum.
	m[0].Kill()
	m[1].Kill()
	expectMayStop(t, 0, "Member m2 may stop.", entry, "m2")
	// A member that refuses this host's connections may still vote, as behind a firewall.
	m[2].Kill()
	for _, name := range []string{"m2", "m4"} {
		expectMayStop(t, 1, "No member that responds has a quorum", entry, name, "--timeout=1s")
	}
}

func TestMayStopWaitsForAMemberThatHangs(t *testing.T) {
	t.Parallel()
	m := peers.StartCluster(t, []peers.Program{ours, etcd, ours}).Members
	m[1].Pause()
	expectMayStop(t, 1, "Member m2 cannot be reached", endpoints(m[0]), "m3", "--timeout=1s")
	m[1].Resume()
	expectMayStop(t, 0, "Member m3 may stop.", endpoints(m[0]), "m3")
}

func TestMayStopWhileASmallClusterGrows(t *testing.T) {
	t.Parallel()
	c := peers.StartCluster(t, []peers.Program{ours})
	voter := c.Members[0]
	entry, client := endpoints(voter), voter.Client(t)
	expectMayStop(t, 1, "m1 may not stop: The cluster has only one voter", entry, "m1")
	expectMayStop(t, 0, "Member m1 may stop.", entry, "m1", "--allow-downtime", "--timeout=1ms")

	learner := c.NewMember(ours, voter)
	added := peers.MustValue(client.MemberAddAsLearner(peers.WithTimeout(t), []string{learner.PeerURL}))(t)
	expectMayStop(t, 1, "has never started", entry, "m1", "--allow-downtime", "--timeout=1s")
	learner.Launch()
	expectMayStop(t, 0, "may stop.", entry, fmt.Sprintf("%x", added.Member.ID))
	peers.Eventually(t, func() string {
		if _, err := client.MemberPromote(peers.WithTimeout(t), added.Member.ID); err != nil {
			return err.Error()
		}
		return ""
	})
	expectMayStop(t, 1, "m2 may not stop: The cluster has only two voters", entry, "m2")
	expectMayStop(t, 0, "Member m2 may stop.", entry, "m2", "--allow-downtime")
}
