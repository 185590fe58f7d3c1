package runbooks

// Tests of cluster.md, the page for clusters that are set up by hand.

import (
	"regexp"
	"strings"
	"testing"

	"kvorum/tests/compat/peers"
	"kvorum/tests/compat/runbooks/machines"
)

var settingLine = regexp.MustCompile(`(?m)^ETCD_.*$`)

// workstationOf writes cluster/admin.env for the cluster of startThree, and returns the workstation's shell.
func workstationOf(t *testing.T, m *machines.Machines) *operatorShell {
	t.Helper()
	m.Run(workstation, "mkdir -p work")
	shell := &operatorShell{t: t, m: m}
	shell.repeat(shell.block("cluster.md", "Set up the workstation", 1).with("scheme", "http"), "leader")
	return shell
}

func TestClusterByHandWithTLS(t *testing.T) {
	t.Parallel()
	m := newProductionHosts(t, 5)
	shell := &operatorShell{t: t, m: m}
	shell.follow(shell.block("production.md", "1. Write the bundles", 1), "OK")
	install := shell.block("cluster.md", "Install the service", 1)
	shell.follow(install, `(?s)(Installed the programs.*){3}`)
	certificates := shell.block("cluster.md", "Bootstrap with TLS", 1).with("members", "m1=10.0.0.1,m1.test m2=10.0.0.2 m3=10.0.0.3")
	shell.follow(certificates, "")
	shell.follow(certificates, "")
	for n := 1; n <= 3; n++ {
		m.MustPaste(n, on(n, shell.block("cluster.md", "Bootstrap with TLS", 2).commands))
	}
	shell.repeat(shell.block("cluster.md", "Set up the workstation", 1), `(?s)(follower.*){2}`)
	shell.run(". cluster/admin.env && etcdctl put greeting hello")
	shell.run("curl -fsS --cacert $ETCDCTL_CACERT --cert $ETCDCTL_CERT --key $ETCDCTL_KEY https://10.0.0.1:2379/health")

	// A server certificate has the clients' CA, and passes the peer port's check of the source address.
	const peerPort = "cd /etc/kvorum/tls\ncurl -fsS --cacert peer-ca.pem https://10.0.0.1:2380/members "
	m.Run(2, peerPort+"--cert peer.pem --key peer-key.pem")
	m.Run(2, peerPort+"--cert server.pem --key server-key.pem || exit 0\nexit 1")
	shell.run("! curl -fsSk --cert $ETCDCTL_CERT --key $ETCDCTL_KEY https://10.0.0.1:2380/members")

	// An upgrade begins with the same installation, which keeps the settings.
	shell.follow(install, "")
	shell.follow(shell.block("configuration.md", "Check a configuration", 1), "The configuration is valid")

	settings := peers.CodeBlocks(t, "cluster.md", "Add the settings for production")[0]
	shell.follow(shell.block("cluster.md", "Change a setting by hand", 1).with("setting", settings), "m3 may stop")
	shell.run("etcdctl user add root --no-password && etcdctl auth enable && etcdctl put audited 1")
	shell.await("kvorumctl history audited", "root")
	shell.run("curl -fsS http://10.0.0.2:2381/readyz")
	wipe(m, 3)
	shell.awaitVoters(3)
}

func TestLoopsStopAtABrokenMember(t *testing.T) {
	t.Parallel()
	m := startThree(t, 3)
	shell := workstationOf(t, m)
	const pid = "cat /var/lib/kvorum.pid"
	before := m.Run(2, pid) + m.Run(3, pid)

	change := shell.block("cluster.md", "Change a setting by hand", 1)
	shell.refused(change.with("setting", "ETCD_LISTEN_METRICS_URLS=http://10.0.0.9:2381"), "bind: cannot assign requested address")

	// The loop begins with a healthy member, while m1 is down.
	restart := shell.block("configuration.md", "Rolling restart", 1)
	restart.commands = strings.Replace(restart.commands, "may-stop", "may-stop --timeout 5s", 1)
	shell.run("echo 'KVORUM_MEMBERS=\"m2=10.0.0.2 m3=10.0.0.3\"' >>cluster/admin.env")
	if out, ok := shell.try(restart); ok || !strings.Contains(out, "m1") {
		t.Errorf("the loop did not stop because of m1:\n%s", out)
	}
	if m.Run(2, pid)+m.Run(3, pid) != before {
		t.Error("a member was restarted while m1 was down")
	}

	m.Run(1, "sed -i '$s/.*/ETCD_CLUSTER_EXISTS=true/' /etc/default/kvorum; mv /var/lib/kvorum/{data,unmounted}")
	if out, _ := m.Try(1, "systemctl start kvorum"); !strings.Contains(out, "--cluster-exists is set, and there is no Raft log") {
		t.Errorf("m1 did not refuse to start without its data:\n%s", out)
	}
	m.Run(1, "rm -rf /var/lib/kvorum/data; mv /var/lib/kvorum/{unmounted,data}; systemctl start kvorum")
	expectMembers(t, m, 1, "m1", "m2", "m3")
}

func TestMemberThatBeganWithLocalhostGrows(t *testing.T) {
	t.Parallel()
	m := machines.New(t, 2)
	m.Run(1, "systemctl enable --now kvorum; etcdctl put kept 1")
	const add = "etcdctl member add m2 --peer-urls=http://10.0.0.2:2380"
	if out, err := m.Try(1, add); err == nil || !strings.Contains(out, "loopback") {
		t.Errorf("another host was added: %v\n%s", err, out)
	}
	m.MustPaste(1, peers.CodeBlocks(t, "cluster.md", "Start a single member that can grow")[0])
	settings := settingLine.FindAllString(m.Run(1, again(add)), -1)
	m.Run(2, "cat >>/etc/default/kvorum <<'END'\n"+strings.Join(settings, "\n")+`
ETCD_LISTEN_CLIENT_URLS=http://10.0.0.2:2379,http://127.0.0.1:2379
ETCD_ADVERTISE_CLIENT_URLS=http://10.0.0.2:2379
ETCD_LISTEN_PEER_URLS=http://10.0.0.2:2380
END
systemctl enable --now kvorum`)
	if list := m.Run(2, "etcdctl member list; etcdctl get kept"); strings.Count(list, ", started, ") != 2 ||
		!strings.HasSuffix(list, "kept\n1\n") {
		t.Errorf("expected two members and the key:\n%s", list)
	}
}

// The discovery service is a single member, which is started with and then without the unit.
func TestMembersFindEachOther(t *testing.T) {
	t.Parallel()
	m := machines.New(t, 4)
	shell := &operatorShell{t: t, m: m}
	bootstrap := shell.block("cluster.md", "Bootstrap three members", 1).commands
	alone := regexp.MustCompile(`(?m)^ETCD_INITIAL_CLUSTER=.*`).
		ReplaceAllString(on(4, bootstrap), "ETCD_INITIAL_CLUSTER=m4=http://10.0.0.4:2380")
	m.Run(4, alone+healthy)
	byFlags := strings.NewReplacer("m1", "m4", "10.0.0.1", "10.0.0.4").Replace(shell.block("cluster.md", "Without systemd", 1).commands)
	m.Run(4, "systemctl stop kvorum\n("+byFlags+") >/dev/null 2>&1 </dev/null &\n"+healthy)

	printed := m.Run(1, shell.block("cluster.md", "Discovery", 1).with("service", "http://10.0.0.4:2379").commands)
	settings := strings.Join(settingLine.FindAllString(printed, -1), "\n")
	start := regexp.MustCompile(`(?m)^ETCD_INITIAL_CLUSTER.*\n`).ReplaceAllString(bootstrap, "")
	for n := 1; n <= 3; n++ {
		m.Run(n, strings.Replace(on(n, start), "\nEND\n", "\n"+settings+"\nEND\n", 1))
	}
	m.Run(1, healthy+"etcdctl put kept 1")
	expectMembers(t, m, 3, "m1", "m2", "m3")
}
