package runbooks

import (
	"fmt"
	"strings"
	"testing"
)

// memberID returns the ID of the member with this name.
func (s *operatorShell) memberID(name string) string {
	s.t.Helper()
	return strings.TrimSpace(s.m.Run(workstation,
		"cd work; . cluster/admin.env; etcdctl member list 2>/dev/null | grep ', "+name+", ' | cut -d, -f1"))
}

func TestReplaceAndMoveMembers(t *testing.T) {
	t.Parallel()
	m, shell := deploy(t, 5)

	// A CORRUPT alarm for the member does not prevent its replacement.
	former := shell.memberID("m3")
	shell.expect(`curl -fsS --cacert $ETCDCTL_CACERT --cert $ETCDCTL_CERT --key $ETCDCTL_KEY `+
		`https://10.0.0.1:2379/v3/maintenance/alarm `+
		`-d '{"action":"ACTIVATE","alarm":"CORRUPT","memberID":"'$(printf %u 0x`+former+`)'"}'`, `"alarm":"CORRUPT"`)
	shell.follow(shell.block("members.md", "Replace a failed member", 1), "m3 may stop")
	shell.await("etcdctl member list | grep -v "+former, `, started, m3, .*, false`)
	shell.run("etcdctl alarm disarm")
	shell.awaitVoters(3)
	m.Run(3, "ls /var/lib/kvorum/old-data-*/member/wal/*.wal")

	// m3's host is lost, and another takes over its name.
	m.Run(3, kill)
	m.Run(workstation, "rm enter-10.0.0.3")
	shell.repeat(shell.block("members.md", "Retire a host", 1).with("name", "m3"), "backup-keys")
	shell.follow(shell.block("members.md", "Add a host", 1).with("name", "m3"), "Started m3")
	shell.await(". cluster/admin.env && etcdctl member list", `, started, m3, https://10\.0\.0\.4:2380, .*, false`)

	former = shell.memberID("m3")
	shell.run("kvorumctl may-stop m3")
	m.Run(4, "ip addr del 10.0.0.4/24 dev eth0; ip addr add 10.0.0.7/24 dev eth0")
	m.Run(workstation, "mv enter-10.0.0.4 enter-10.0.0.7")
	shell.follow(shell.block("members.md", "Move a member to another address", 1), "updated in cluster")
	shell.await("etcdctl member list", former+`, started, m3, https://10\.0\.0\.7:2380, https://10\.0\.0\.7:2379`)
	shell.await("ETCDCTL_ENDPOINTS=https://10.0.0.7:2379 etcdctl get greeting", "hello")
	shell.await("kvorumctl status", `exited with 0\.`)
}

func TestPriorityReinstallationAndAWaitingMember(t *testing.T) {
	t.Parallel()
	m, shell := deploy(t, 5)
	const roles = "kvorumctl status"
	preferred := 1
	if _, leads := shell.paste(roles, `m1 │[^\n]* leader │`); leads {
		preferred = 2
	}
	shell.follow(shell.block("failure-domains.md", "Leader priority", 1).with("host", fmt.Sprint("10.0.0.", preferred)), "")
	shell.await(roles, fmt.Sprintf(`m%d │[^\n]* leader │`, preferred))

	// m2's host is reinstalled.
	add := shell.block("members.md", "Add a host", 1)
	m.Run(2, `systemctl stop kvorum
		rm -r /etc/kvorum /etc/default/kvorum /etc/systemd/system/kvorum* /var/lib/kvorum /usr/local/*`)
	shell.follow(add.with("name", "m2").with("host", "10.0.0.2"), "Started m2")
	shell.awaitVoters(3)

	wipe(m, 1, 3)
	shell.repeat(shell.block("auto-join.md", "A member keeps waiting", 1), `"reason":"quorum_lost".*"next-step":"bring back`)
}

func TestMembershipChangesWithoutAutoJoin(t *testing.T) {
	t.Parallel()
	m := startThree(t, 4)
	shell := &operatorShell{t: t, m: m}
	m.Run(workstation, `mkdir -p work/cluster
		echo export ETCDCTL_ENDPOINTS=http://10.0.0.1:2379,http://10.0.0.2:2379,http://10.0.0.3:2379 >work/cluster/admin.env`)
	add := shell.block("members.md", "Add a member", 1)
	promote := shell.block("members.md", "Add a learner", 1)
	remove := shell.block("members.md", "Remove a member", 1)

	// The first attempt only registers the member, so the second finds it unstarted.
	m.Run(workstation, "mv enter-10.0.0.4 unreachable")
	shell.await(add.commands, "No route to host")
	m.Run(workstation, "mv unreachable enter-10.0.0.4")
	shell.follow(add, "unstarted")
	shell.repeat(promote, "promoted")
	expectMembers(t, m, 4, "m1", "m2", "m3", "m4")

	// With the wrong host in the first line, that host keeps its member.
	shell.await(remove.with("host", "10.0.0.1").commands, "This host is not m4")
	m.Run(4, `while kill -0 "$(cat /var/lib/kvorum.pid)" 2>/dev/null; do sleep 0.1; done`)
	shell.follow(remove, "")
	expectMembers(t, m, 1, "m1", "m2", "m3")

	// No block starts a member without its data under its former ID.
	m.Run(3, kill)
	shell.refused(shell.block("members.md", "Replace a failed member", 1), "lacks --auto-join")
	add = add.with("name", "m3").with("host", "10.0.0.3")
	shell.refused(add, "Peer URLs already exists|unhealthy cluster")
	m.Run(3, "ls /var/lib/kvorum/data/member/wal/*.wal")

	shell.repeat(remove.with("name", "m3").with("host", "10.0.0.3"), "")
	shell.repeat(add, "")
	shell.repeat(promote.with("name", "m3"), "promoted")
	expectMembers(t, m, 3, "m1", "m2", "m3")

	// The replacement has all the data, so the cluster can be recovered from it.
	for n := 1; n <= 2; n++ {
		m.Run(n, kill)
	}
	m.Run(3, "kvorumutl recover-quorum --data-dir /var/lib/kvorum/data --yes")
	expectMembers(t, m, 3, "m3")
	m.Run(3, again("etcdctl member add m1 --peer-urls=http://10.0.0.1:2380"))
}
