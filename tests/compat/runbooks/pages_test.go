package runbooks

import (
	"strings"
	"testing"

	"kvorum/tests/compat/peers"
	"kvorum/tests/compat/runbooks/machines"
)

// healthy waits until the member of this machine serves.
const healthy = "until etcdctl endpoint health; do sleep 0.1; done 2>/dev/null\n"

// again is a command that pages say to repeat while it is refused.
func again(command string) string {
	return "until " + strings.TrimSpace(command) + "; do sleep 0.1; done\n"
}

// startThree makes a cluster as the page has it, on the first three of the machines.
func startThree(t testing.TB, count int) *machines.Machines {
	t.Helper()
	m := machines.New(t, count)
	start := peers.CodeBlocks(t, "cluster.md", "Bootstrap three members")[0]
	for n := 1; n <= 3; n++ {
		m.Run(n, on(n, start))
	}
	m.Run(1, healthy+"etcdctl put kept 1")
	return m
}

// expectMembers wants these in the list that a machine shows, all started, and the data.
func expectMembers(t testing.TB, m *machines.Machines, machine int, names ...string) {
	t.Helper()
	list := m.Run(machine, "etcdctl member list")
	for _, name := range names {
		if !strings.Contains(list, ", started, "+name+", ") {
			t.Errorf("no %s among\n%s", name, list)
		}
	}
	if strings.Count(list, "\n") != len(names) {
		t.Errorf("not %d members:\n%s", len(names), list)
	}
	if kept := m.Run(machine, "etcdctl get kept --print-value-only"); kept != "1\n" {
		t.Errorf("the key is %q", kept)
	}
}

func TestClusterGrowsAndShrinks(t *testing.T) {
	t.Parallel()
	m := startThree(t, 4)
	add := peers.CodeBlocks(t, "cluster.md", "Add a member")
	m.Run(1, again(add[0]))
	m.Run(4, add[1])
	m.Run(1, again(add[2]))
	expectMembers(t, m, 4, "m1", "m2", "m3", "m4")
	m.Run(1, again(peers.CodeBlocks(t, "cluster.md", "Remove a member")[0]))
	m.Run(4, `while kill -0 "$(cat /var/lib/kvorum.pid)" 2>/dev/null; do sleep 0.1; done`)
	expectMembers(t, m, 1, "m1", "m2", "m3")
}

func TestMoveAMember(t *testing.T) {
	t.Parallel()
	m := startThree(t, 3)
	steps := peers.CodeBlocks(t, "move-member.md", "Move a member to another address")
	m.Run(1, again(steps[0]))
	m.Run(3, "ip addr del 10.0.0.3/24 dev eth0; ip addr add 10.0.0.7/24 dev eth0\n"+steps[1])
	expectMembers(t, m, 3, "m1", "m2", "m3")
	if list := m.Run(1, "etcdctl member list"); strings.Count(list, m.Here("http://10.0.0.7:")) != 2 {
		t.Errorf("not both URLs have moved:\n%s", list)
	}
}

const kill = `kill -9 "$(cat /var/lib/kvorum.pid)"` + "\n"

func TestReplaceADeadMemberThenLoseMost(t *testing.T) {
	t.Parallel()
	m := startThree(t, 3)
	m.Run(3, kill)
	steps := peers.CodeBlocks(t, "replace-member.md", "The cluster still has a quorum")
	m.Run(1, steps[0])
	m.Run(3, steps[1])
	expectMembers(t, m, 3, "m1", "m2", "m3")

	m.Run(1, kill)
	m.Run(2, kill)
	m.Run(3, strings.TrimSpace(peers.CodeBlocks(t, "quorum-loss.md", "Recover")[0])+" --yes")
	expectMembers(t, m, 3, "m3")
	m.Run(3, again("etcdctl member add m1 --peer-urls=http://10.0.0.1:2380"))
}
