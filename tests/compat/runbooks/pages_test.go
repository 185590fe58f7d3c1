package runbooks

import (
	"regexp"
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
	status := peers.CodeBlocks(t, "cluster.md", "Bootstrap three members")[1]
	if table := m.Run(2, status); strings.Count(table, ":2379 │") != 3 {
		t.Errorf("not three members:\n%s", table)
	}
	add := peers.CodeBlocks(t, "cluster.md", "Add a member")
	m.Run(1, again(add[0]))
	m.Run(4, add[1])
	m.Run(1, again(add[2]))
	expectMembers(t, m, 4, "m1", "m2", "m3", "m4")
	m.Run(1, again(peers.CodeBlocks(t, "cluster.md", "Remove a member")[0]))
	m.Run(4, `while kill -0 "$(cat /var/lib/kvorum.pid)" 2>/dev/null; do sleep 0.1; done`)
	expectMembers(t, m, 1, "m1", "m2", "m3")
}

func TestMemberThatBeganWithLocalhostGrows(t *testing.T) {
	t.Parallel()
	m := machines.New(t, 2)
	m.Run(1, "systemctl enable --now kvorum; etcdctl put kept 1")
	const add = "etcdctl member add m2 --peer-urls=http://10.0.0.2:2380"
	if said, err := m.Try(1, add); err == nil || !strings.Contains(said, "loopback") {
		t.Errorf("another machine was let in: %v\n%s", err, said)
	}
	m.Run(1, peers.CodeBlocks(t, "cluster.md", "Start a single member that can grow")[1])
	said := m.Run(1, again(add))
	settings := regexp.MustCompile(`(?m)^ETCD_.*$`).FindAllString(said, -1)
	m.Run(2, "cat >>/etc/default/kvorum <<'END'\n"+strings.Join(settings, "\n")+`
ETCD_LISTEN_CLIENT_URLS=http://10.0.0.2:2379,http://127.0.0.1:2379
ETCD_ADVERTISE_CLIENT_URLS=http://10.0.0.2:2379
ETCD_LISTEN_PEER_URLS=http://10.0.0.2:2380
END
systemctl enable --now kvorum`)
	if list := m.Run(2, "etcdctl member list; etcdctl get kept"); strings.Count(list, ", started, ") != 2 ||
		!strings.HasSuffix(list, "kept\n1\n") {
		t.Errorf("two members and a key: %s", list)
	}
}

// The discovery service is the member that can grow, started with and without the unit.
func TestMembersFindEachOther(t *testing.T) {
	t.Parallel()
	m := machines.New(t, 4)
	alone := strings.NewReplacer("m1", "m4", "10.0.0.1", "10.0.0.4")
	m.Run(4, alone.Replace(peers.CodeBlocks(t, "cluster.md", "Start a single member that can grow")[0]))
	m.Run(4, "systemctl stop kvorum\n("+strings.TrimSpace(alone.Replace(peers.CodeBlocks(t, "cluster.md", "Without systemd")[0]))+
		") >/dev/null 2>&1 </dev/null &\n"+healthy)

	service := strings.NewReplacer("10.0.0.9", "10.0.0.4")
	find := peers.CodeBlocks(t, "cluster.md", "Discovery")
	token := strings.TrimSpace(m.Run(4, service.Replace(find[1])+"echo $token"))
	token = token[strings.LastIndex(token, "\n")+1:]
	settings := strings.Replace(service.Replace(find[2]), "=...", "="+token, 1)
	given := regexp.MustCompile(`(?m)^ETCD_INITIAL_CLUSTER.*\n`)
	start := given.ReplaceAllString(peers.CodeBlocks(t, "cluster.md", "Bootstrap three members")[0], "")
	for n := 1; n <= 3; n++ {
		m.Run(n, strings.Replace(on(n, start), "\nEND\n", "\n"+settings+"END\n", 1))
	}
	m.Run(1, healthy+"etcdctl put kept 1")
	expectMembers(t, m, 3, "m1", "m2", "m3")
}

// rollingRestart restarts three members with the manual's loop, and returns the loop's output.
func rollingRestart(t *testing.T, m *machines.Machines, replacements ...string) (string, bool) {
	t.Helper()
	loop := peers.CodeBlocks(t, "configuration.md", "Rolling restart")[0]
	return m.Paste(0, "export ETCDCTL_ENDPOINTS=10.0.0.1:2379,10.0.0.2:2379,10.0.0.3:2379\n"+
		strings.NewReplacer(replacements...).Replace(loop))
}

func TestRollingRestartSparesTheQuorum(t *testing.T) {
	t.Parallel()
	m := startThree(t, 3)
	const pid = "cat /var/lib/kvorum.pid"
	before := m.Run(1, pid)
	m.Run(3, "systemctl stop kvorum")
	if out, ok := rollingRestart(t, m, "may-stop", "may-stop --timeout 15s"); ok || !strings.Contains(out, "m3") {
		t.Errorf("the loop did not stop because of m3:\n%s", out)
	}
	if m.Run(1, pid) != before {
		t.Error("m1 was restarted while m3 was down")
	}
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

// An operator outside makes the certificates and logs in with them.
func TestTLSAndLogInByCertificate(t *testing.T) {
	t.Parallel()
	m := machines.New(t, 3)
	for _, commands := range peers.CodeBlocks(t, "tls.md", "Create the certificates") {
		m.Run(0, commands)
	}
	bring := peers.CodeBlocks(t, "tls.md", "Distribute the certificates")[0]
	start := peers.CodeBlocks(t, "tls.md", "Start the members")[0]
	for n, name := range []string{"1", "2", "3"} {
		m.Run(0, strings.NewReplacer("10.0.0.1", "10.0.0."+name, "/m1/", "/m"+name+"/").Replace(bring))
		m.Run(n+1, on(n+1, start))
	}
	connect := peers.CodeBlocks(t, "tls.md", "Connect as a client")[0]
	environment := regexp.MustCompile(`(?m)^export .*\n`).FindAllString(connect, -1)
	asRoot := strings.Join(environment, "")
	m.Run(0, asRoot+healthy)
	if said := m.Run(0, connect); strings.Count(said, ":2379 │") != 3 || !strings.Contains(said, `"health":"true"`) {
		t.Errorf("three members in good health: %s", said)
	}
	// A server certificate has the clients' CA, and passes the peer port's check of the source address.
	const peerPort = "cd /etc/kvorum/tls\ncurl -fsS --cacert peer-ca.pem https://10.0.0.1:2380/members "
	m.Run(2, peerPort+"--cert peer.pem --key peer-key.pem")
	m.Run(2, peerPort+"--cert server.pem --key server-key.pem || exit 0\nexit 1")
	m.Run(0, asRoot+"! curl -fsSk --cert $ETCDCTL_CERT --key $ETCDCTL_KEY https://10.0.0.1:2380/members")

	m.Run(0, asRoot+"etcdctl user add root:lost\n"+peers.CodeBlocks(t, "authentication.md", "Log in by certificate")[0]+
		"etcdctl auth enable")
	m.Run(1, "echo ETCD_CLIENT_CERT_AUTH=true >>/etc/default/kvorum; systemctl restart kvorum")
	reset := peers.CodeBlocks(t, "authentication.md", "Reset a lost root password")[0]
	m.Run(0, strings.Replace(reset, "passwd root", "passwd root --interactive=false <<<found", 1))
	m.Run(0, asRoot+"export ETCDCTL_ENDPOINTS=https://10.0.0.2:2379\netcdctl --user root:found user list")
	backup := strings.ReplaceAll(asRoot, "clients/root", "clients/backup")
	m.Run(0, backup+"export ETCDCTL_ENDPOINTS=https://10.0.0.1:2379\netcdctl snapshot save of-backup.db")
}

// A member of one gets every setting that the pages have it append to its file.
func TestSettings(t *testing.T) {
	t.Parallel()
	m := machines.New(t, 1)
	m.Run(1, "systemctl enable --now kvorum; etcdctl put kept 1")
	for _, commands := range peers.CodeBlocks(t, "service.md", "A dedicated WAL disk") {
		m.Run(1, commands)
	}
	m.Run(1, "ls /srv/wal/log/*.wal; etcdctl get kept | grep 1")

	const restart = "systemctl restart kvorum\n"
	m.Run(1, peers.CodeBlocks(t, "service.md", "Logs")[0]+restart)
	m.Run(1, "grep 'ready to serve' /var/lib/kvorum/log/etcd.log; sed -i /_LOG_/d /etc/default/kvorum")
	m.Run(1, peers.CodeBlocks(t, "tracing.md", "Tracing")[0])
	metrics := peers.CodeBlocks(t, "metrics.md", "Metrics")
	m.Run(1, metrics[0]+restart)
	// Of what they print, `head` shows the first lines.
	if said := m.Run(1, "set +o pipefail\n"+metrics[1]); strings.Count(said, "\n") != 10 {
		t.Errorf("not ten lines of metrics:\n%s", said)
	}
	if said := m.Run(1, peers.CodeBlocks(t, "space.md", "Disk space")[0]); !strings.Contains(said, "kvorum_disk_free_bytes{") {
		t.Errorf("the disk: %s", said)
	}
	m.Run(1, "etcdctl put kept 1")
	for _, commands := range peers.CodeBlocks(t, "slow-writes.md", "Check average latencies") {
		if said := m.Run(1, commands); strings.Count(said, " ms  ") < 3 {
			t.Errorf("averages of at least three steps:\n%s", said)
		}
	}
	m.Run(1, peers.CodeBlocks(t, "slow-writes.md", "Benchmark the disk")[0])

	m.Run(1, peers.CodeBlocks(t, "authentication.md", "Tokens")[0]+restart)
	m.Run(1, "etcdctl user add root:PASSWORD; etcdctl auth enable; etcdctl --user root:PASSWORD get kept | grep 1")
}

func TestPipedPasswordKeepsItsSpaces(t *testing.T) {
	t.Parallel()
	m := machines.New(t, 1)
	const password = `two  words\n "$x"`
	pipe := strings.Replace(peers.CodeBlocks(t, "authentication.md", "Users and roles")[1], "NEW PASSWORD", password, 1)
	m.Run(1, "systemctl start kvorum; etcdctl user add anna:old")
	m.MustPaste(1, pipe)
	m.MustPaste(1, strings.Replace(pipe, "passwd anna", "add root", 1))
	m.Run(1, "etcdctl auth enable")
	for _, user := range []string{"anna", "root"} {
		m.Run(1, "ETCDCTL_USER='"+user+":"+password+"' etcdctl user get "+user)
		if out, err := m.Try(1, "ETCDCTL_USER="+user+":two etcdctl user get "+user); err == nil {
			t.Errorf("%s logs in with the password's first word:\n%s", user, out)
		}
	}
}
