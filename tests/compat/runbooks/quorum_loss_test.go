package runbooks

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

func hostAddress(n int) string { return fmt.Sprintf("10.0.0.%d", n) }

// crashHosts kills the members, and waits until they have exited.
func (s *operatorShell) crashHosts(hosts ...int) {
	s.t.Helper()
	for _, n := range hosts {
		s.m.Run(n, `kill -9 "$(cat /var/lib/kvorum.pid)"; systemctl stop kvorum`)
	}
}

// awaitKeyOnVoters waits until exactly these hosts are healthy voters, and each has the key.
func (s *operatorShell) awaitKeyOnVoters(key string, hosts ...int) {
	s.t.Helper()
	s.await(". cluster/admin.env\n"+`etcdctl member list | cut -d, -f2,6 | uniq -c | xargs echo members:`,
		fmt.Sprintf(`members: %d started, false\n`, len(hosts)))
	for _, n := range hosts {
		s.await(fmt.Sprintf("ETCDCTL_ENDPOINTS=https://%s:2379 etcdctl get %s", hostAddress(n), key), "(?m)^hello$")
	}
}

func (s *operatorShell) recoverQuorumBlock(host int) manualBlock {
	s.t.Helper()
	return s.block("quorum-loss.md", "Recover", 1).with("host", hostAddress(host))
}

func (s *operatorShell) recoverQuorum(host int, pattern string) {
	s.t.Helper()
	s.follow(s.recoverQuorumBlock(host).answering(`permanently gone\?`, "yes"), "(?s)"+pattern+".*serves alone")
}

func (s *operatorShell) rejoinBlock(host int) manualBlock {
	s.t.Helper()
	return s.block("quorum-loss.md", "Recover", 2).with("host", hostAddress(host))
}

// makeFirstHostLeader makes sure that m1 has every entry of the backup, so that it may recover alone.
func (s *operatorShell) makeFirstHostLeader() {
	s.t.Helper()
	s.await(`etcdctl move-leader "$(etcdctl member list | grep ', m1, ' | cut -d, -f1)"`, "Leadership transferred")
}

func TestQuorumLossFromStoppedMembersToLostHosts(t *testing.T) {
	t.Parallel()
	m, shell := deploy(t, 6)
	start := shell.block("quorum-loss.md", "Start the stopped members", 1)
	replace := shell.block("quorum-loss.md", "Recover", 3)

	// m3 is merely stopped, and m2's volume is not mounted. No later step may touch their data.
	shell.refused(shell.recoverQuorumBlock(1), "a quorum exists")
	shell.refused(replace, "m2 is still a member")
	shell.refused(shell.block("cluster.md", "Bootstrap with TLS", 1), "kvorum-deploy manages this cluster")
	shell.crashHosts(2, 3)
	m.Run(2, "mv /var/lib/kvorum/data /var/lib/kvorum/unmounted")
	shell.refused(shell.rejoinBlock(3), "Error: ")
	if out := shell.follow(start, "Skipped m2="); strings.Count(out, "Skipped") != 1 {
		t.Errorf("the block skipped a member with data:\n%s", out)
	}
	shell.await("etcdctl put stopped hello", "OK")
	m.Run(2, "test ! -e /var/lib/kvorum/data; mv /var/lib/kvorum/unmounted /var/lib/kvorum/data")
	shell.follow(shell.rejoinBlock(2), "is already a member")
	shell.follow(start, "")
	shell.awaitKeyOnVoters("stopped", 1, 2, 3)
	shell.repeat(shell.block("quorum-loss.md", "Start the stopped members", 2), " leader ")

	// m3 waits without data. m2 returns with its old data only after the recovery.
	shell.makeFirstHostLeader()
	shell.crashHosts(2)
	wipe(m, 3)
	shell.awaitWaiting(3, "quorum_lost|no_leader")
	shell.recoverQuorum(1, "m2 .*NOT COMPARED")
	for range 2 {
		shell.repeat(shell.rejoinBlock(2), "")
	}
	shell.awaitKeyOnVoters("stopped", 1, 2, 3)
	shell.repeat(shell.block("quorum-loss.md", "Start the stopped members", 2), " leader ")
	shell.follow(shell.rejoinBlock(1), "is already a member")
	m.Run(2, "kvorumutl check /var/lib/kvorum/before-recovery-*")
	m.Run(1, "ls -d /var/lib/kvorum/data/before-recovery*")

	// The hosts of m2 and m3 are gone.
	shell.makeFirstHostLeader()
	shell.crashHosts(2, 3)
	m.Run(workstation, "rm enter-10.0.0.2 enter-10.0.0.3")
	shell.follow(start, "(?s)Skipped m2=.*Skipped m3=")
	shell.recoverQuorum(1, "m3 .*NOT COMPARED")
	shell.refused(replace.with("gone", "m1 m3"), "m1 is still a member")
	shell.follow(replace, "(?s)Started m4.*Started m5")
	shell.follow(replace, "m5 keeps running")
	shell.awaitKeyOnVoters("stopped", 1, 4, 6)
}

// lastEntries stops the members as the page does, and returns the term and the index of each host.
func (s *operatorShell) lastEntries(hosts ...int) map[int][]int {
	s.t.Helper()
	var addresses []string
	for _, n := range hosts {
		addresses = append(addresses, hostAddress(n))
	}
	out := s.follow(s.block("quorum-loss.md", "Recover by hand", 1).with("hosts", strings.Join(addresses, " ")), "")
	entries := map[int][]int{}
	pattern := regexp.MustCompile(`(?s)== [\d.]+\.(\d+)\n.*?Last entry: term (\d+), index (\d+)`)
	for _, match := range pattern.FindAllStringSubmatch(out, -1) {
		host, _ := strconv.Atoi(match[1])
		term, _ := strconv.Atoi(match[2])
		index, _ := strconv.Atoi(match[3])
		entries[host] = []int{term, index}
	}
	if len(entries) != len(hosts) {
		s.t.Fatalf("the output lacks a last entry:\n%s", out)
	}
	return entries
}

// keepNewest chooses by term and then by index, as the page says, and moves the others' data aside.
func (s *operatorShell) keepNewest(entries map[int][]int) (chosen int) {
	s.t.Helper()
	for host, last := range entries {
		if slices.Compare(last, entries[chosen]) > 0 {
			chosen = host
		}
	}
	for host := range entries {
		if host != chosen {
			s.follow(s.block("quorum-loss.md", "Recover by hand", 2).with("host", hostAddress(host)), "")
		}
	}
	return chosen
}

func TestRecoverByHandAndAfterAllAddressesHaveChanged(t *testing.T) {
	t.Parallel()
	m, shell := deploy(t, 5)

	// On a healthy cluster, these blocks change nothing.
	compare := shell.block("quorum-loss.md", "Recover by hand", 1)
	shell.refused(compare, "A quorum exists")
	shell.refused(shell.block("quorum-loss.md", "Recover by hand", 2), "This member still runs")
	shell.refused(shell.block("quorum-loss.md", "All addresses have changed", 1), "A quorum exists")
	shell.refused(shell.block("members.md", "Move a member to another address", 1).with("host", "10.0.0.2"),
		"This host is not m3")
	shell.refused(shell.block("cluster.md", "Set up the workstation", 1), "kvorum-deploy manages")
	shell.run("ETCDCTL_ENDPOINTS=https://10.0.0.1:2379 etcdctl snapshot save backup.db")
	shell.refused(shell.block("restore.md", "On new hosts", 1), "The old cluster still has a quorum")

	// m1 appends writes that it cannot commit. Only the others have the last acknowledged write.
	shell.makeFirstHostLeader()
	shell.run(`for n in 2 3; do ssh 10.0.0.$n 'kill -STOP $(cat /var/lib/kvorum.pid)'; done
		curl -sZm 2 --cacert $ETCDCTL_CACERT --cert $ETCDCTL_CERT --key $ETCDCTL_KEY \
			'https://10.0.0.1:2379/v3/kv/put?[1-40]' -d '{"key":"eA=="}' || true`)
	shell.crashHosts(1, 2, 3)
	m.Run(2, "systemctl start --no-block kvorum")
	m.Run(3, "systemctl start --no-block kvorum")
	shell.await("ETCDCTL_ENDPOINTS=https://10.0.0.2:2379 etcdctl put acknowledged hello", "OK")
	shell.crashHosts(2, 3)
	m.Run(3, "rm -r /var/lib/kvorum/data")

	// A failed check does not keep the loop from reaching the next host.
	shell.follow(compare.with("hosts", "10.0.0.3 10.0.0.1"), `(?s)Failed on 10\.0\.0\.3.*Last entry`)
	entries := shell.lastEntries(1, 2)
	// On a loaded host, m1 may step down before its log is the longest.
	t.Logf("the terms and indexes are %v", entries)
	if chosen := shell.keepNewest(entries); chosen != 2 {
		t.Fatalf("the comparison chose m%d", chosen)
	}
	shell.follow(shell.block("quorum-loss.md", "Recover by hand", 3).with("host", "10.0.0.2"), "")
	m.Run(2, "if grep ^ETCD_FORCE /etc/default/kvorum; then exit 1; fi")
	shell.repeat(shell.rejoinBlock(1), "")
	shell.repeat(shell.rejoinBlock(3), "")
	shell.awaitKeyOnVoters("acknowledged", 1, 2, 3)
	shell.expect("etcdctl get x -w json", `"revision":1\d{9},"raft_term":\d+}}`)
	for n := 1; n <= 2; n++ {
		m.Run(n, "kvorumutl check /var/lib/kvorum/before-recovery-*")
	}

	// m1 misses the last write before 10.0.0.N becomes 10.0.0.2N.
	m.Run(1, "systemctl stop kvorum")
	shell.await("etcdctl put newest hello", "OK")
	for n := 1; n <= 3; n++ {
		m.Run(n, fmt.Sprintf("ip addr del 10.0.0.%d/24 dev eth0; ip addr add 10.0.0.2%[1]d/24 dev eth0", n))
		m.Run(workstation, fmt.Sprintf("mv enter-10.0.0.%d enter-10.0.0.2%[1]d", n))
	}
	chosen := shell.keepNewest(shell.lastEntries(21, 22, 23))
	shell.follow(shell.block("quorum-loss.md", "All addresses have changed", 1).with("host", hostAddress(chosen)), "")
	shell.recoverQuorum(chosen, fmt.Sprintf("will record its peer URL as https://%s:2380", hostAddress(chosen)))
	for n := 21; n <= 23; n++ {
		shell.repeat(shell.rejoinBlock(n), "")
	}
	shell.awaitKeyOnVoters("newest", 21, 22, 23)
}

// Without --auto-join, the operator adds the members again.
func TestRecoverQuorumWithoutAutoJoin(t *testing.T) {
	t.Parallel()
	m := startThree(t, 3)
	shell := &operatorShell{t: t, m: m}
	m.Run(workstation, "mkdir -p work")
	m.Run(3, "etcdctl get kept")
	shell.crashHosts(1, 2)
	shell.recoverQuorum(3, "m1 .*NOT COMPARED")
	expectMembers(t, m, 3, "m3")
	m.Run(3, again("etcdctl member add m1 --peer-urls=http://10.0.0.1:2380"))
}
