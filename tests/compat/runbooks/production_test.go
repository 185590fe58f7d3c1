package runbooks

import (
	"strings"
	"testing"

	"kvorum/tests/compat/runbooks/machines"
)

// setUpProduction pastes the page's three steps.
func setUpProduction(t *testing.T) (*machines.Machines, *operatorShell) {
	t.Helper()
	m := newProductionHosts(t, 5)
	shell := &operatorShell{t: t, m: m}
	bundle := productionBlocks(t, "1. Write the bundles")
	install := productionBlocks(t, "2. Install the bundles")[0]
	status := productionBlocks(t, "3. Check the status")[0]
	if lines := strings.Count(strings.Join(bundle, "")+install+status, "\n"); lines > 25 {
		t.Errorf("the page needs %d lines up to a healthy status", lines)
	}
	writeBundles(t, shell, "")

	// Without --new-cluster, the members wait. A restart before the bootstrap keeps the permission.
	shell.expect(strings.Replace(install, " --new-cluster", "", 1), "Started m3")
	shell.awaitWaiting(3, "cluster_exists")
	shell.expect(strings.Replace(install, "1 2 3", "1", 1), "Restarted m1")
	m.Run(1, "systemctl restart --no-block kvorum")
	shell.expect(strings.Replace(install, "1 2 3", "2 3", 1), "Restarted m3")

	shell.await(status, `(?s)Backup: [^\n]* revision [1-9].*exited with 0\.`)
	shell.run("etcdctl put greeting hello")
	shell.expect(install, `(?s)(Ignored --new-cluster.*needs no restart.*){3}`)
	return m, shell
}

func TestProductionPath(t *testing.T) {
	t.Parallel()
	m, shell := setUpProduction(t)
	const curl = "curl -sS --cacert $ETCDCTL_CACERT "
	const asClient = curl + "--cert $ETCDCTL_CERT --key $ETCDCTL_KEY "
	shell.run(asClient + "https://10.0.0.1:2379/version")
	shell.run("! " + curl + "https://10.0.0.1:2379/version")
	// The peer port checks the source address, so these requests come from m4's host.
	const peerPort = "ssh 10.0.0.4 'cd /etc/kvorum/tls && curl -sS --cacert peer-ca.pem https://10.0.0.1:2380/version "
	const asM4 = peerPort + "--cert peer.pem --key peer-key.pem'"
	shell.expect("kvorumctl history greeting", "root")
	shell.run(productionBlocks(t, "3. Check the status")[1])

	shell.follow(shell.block("metrics.md", "Set up the alerts", 1), "")
	shell.repeat(shell.block("metrics.md", "Set up the alerts", 2), `,"3"\]`)

	shell.run(allServerPIDs + " >pids")
	shell.follow(shell.block("members.md", "Add a host", 1), "Started m4")
	shell.awaitVoters(4)
	shell.run(asM4)
	shell.run("! " + peerPort + "--cert server.pem --key server-key.pem'")

	renew := shell.block("tls.md", "Renew the certificates", 1)
	shell.follow(renew, `(?s)(Replaced in /etc/kvorum: server.pem peer.pem\n.*needs no restart.*){4}`)
	shell.run("openssl s_client -connect 10.0.0.2:2379 -cert $ETCDCTL_CERT -key $ETCDCTL_KEY </dev/null | " +
		"openssl x509 | cmp - cluster/certs/members/m2/server.pem")

	shell.repeat(shell.block("members.md", "Retire a host", 1), `(?s)(peer-crl.der backup-keys.*){3}`)
	shell.run("! " + asM4)
	shell.awaitVoters(3)
	shell.run(allServerPIDs + " | cmp - pids")
	shell.await("kvorumctl status", `Last verified restore: .* ago`)

	m.Run(3, "systemctl stop kvorum")
	shell.await("curl -fsS http://10.0.0.5:9090/api/v1/alerts",
		`"alertname":"etcdMembersDown","instance":"10.0.0.3:2381"`)
}

func TestProductionLosses(t *testing.T) {
	t.Parallel()
	m, shell := setUpProduction(t)
	wipe(m, 3)
	shell.awaitVoters(3)

	shell.await("kvorumctl status", `Backup: [^\n]* revision 2\b`)
	wipe(m, 1, 2, 3)
	shell.expect(productionBlocks(t, "2. Install the bundles")[0], `(?s)(this member has had data.*){3}`)
	for n := 1; n <= 3; n++ {
		m.Run(n, "systemctl restart --no-block kvorum")
		shell.awaitWaiting(n, "cluster_exists")
	}
	m.MustPaste(1, "kvorumutl recover-from-backup --data-dir /var/lib/kvorum/data --yes")
	shell.awaitVoters(3)

	wipe(m, 1, 3)
	shell.awaitWaiting(1, "quorum_lost")
	m.MustPaste(2, "kvorumutl recover-quorum --data-dir /var/lib/kvorum/data --yes")
	shell.awaitVoters(3)
}
