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

const kill = `kill -9 "$(cat /var/lib/kvorum.pid)"` + "\n"
