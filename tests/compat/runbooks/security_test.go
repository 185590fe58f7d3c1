package runbooks

// Tests of tls.md, authentication.md, audit.md and s3.md.

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"kvorum/tests/compat/peers"
)

const installAllHosts = "kvorum-deploy bundle && for n in 1 2 3; do ssh 10.0.0.$n kvorum-deploy install - <cluster/bundles/m$n.tar; done"

// withClientFiles returns the start of an etcdctl command that uses the certificate in a client's directory.
func withClientFiles(dir string) string {
	return fmt.Sprintf("ETCDCTL_CERT=%[1]s/client.pem ETCDCTL_KEY=%[1]s/client-key.pem etcdctl ", dir)
}

// versionWithFiles returns a command that requests a member's version with a client's three files.
func versionWithFiles(dir string, host int) string {
	return fmt.Sprintf("curl -sS --cacert %[1]s/ca.pem --cert %[1]s/client.pem --key %[1]s/client-key.pem "+
		"https://10.0.0.%[2]d:2379/version", dir, host)
}

// expireAllCertificates makes the certificates of the members and of root expire now, in the directory
// and on the hosts, and restarts the members so that no connection survives.
func expireAllCertificates(shell *operatorShell) {
	shell.t.Helper()
	shell.run(`( set -euo pipefail
		for file in cluster/certs/{members/*/server,clients/root/client}.pem cluster/peer-certs/members/*/peer.pem; do
			ca=${file%certs/*}certs/ca/authority.pem
			openssl x509 -x509toreq -copy_extensions copy -in $file -signkey ${file%.pem}-key.pem -out request.pem
			openssl x509 -req -copy_extensions copy -in request.pem -CA $ca -CAkey $ca -days 0 -out $file
		done
		for n in 1 2 3; do
			ssh 10.0.0.$n 'systemctl stop kvorum; cat >/etc/kvorum/tls/server.pem' <cluster/certs/members/m$n/server.pem
			ssh 10.0.0.$n 'cat >/etc/kvorum/tls/peer.pem' <cluster/peer-certs/members/m$n/peer.pem
			ssh 10.0.0.$n 'cd /etc/kvorum; sha256sum tls/{server,peer}.pem' >>cluster/history
		done
		)`)
	shell.await("! openssl verify -CAfile cluster/peer-certs/ca/trusted.pem cluster/peer-certs/members/m3/peer.pem", "has expired")
	for n := 1; n <= 3; n++ {
		shell.m.Run(n, "systemctl start --no-block kvorum")
	}
	shell.await("ssh 10.0.0.1 journalctl -u kvorum -o cat | grep x509 | tail -n 1", "x509: certificate has expired or is not yet valid")
}

func TestCertificatesAreRevokedRotatedAndRepaired(t *testing.T) {
	t.Parallel()
	m, shell := deploy(t, 5)
	const app = "cluster/certs/clients/app"
	renew := shell.block("tls.md", "Renew the certificates", 1)
	shell.run(allServerPIDs + " >pids && kvorum-certs --dir cluster/certs client app && cp -a " + app + " revoked")

	// A host that is down does not delay the revocation on the others.
	revoke := shell.block("tls.md", "Revoke a certificate", 1)
	shell.run(versionWithFiles("revoked", 3) + " && mv $MACHINES/enter-10.0.0.1 enter-m1")
	shell.refused(revoke, `still accept the certificate: m1=10.0.0.1\n`)
	shell.expect(versionWithFiles("revoked", 3), "bad certificate")
	shell.run("mv enter-m1 $MACHINES/enter-10.0.0.1")
	shell.follow(revoke, `(?s)(Replaced in /etc/kvorum: crl.der\n.*){3}`)
	shell.expect(versionWithFiles("revoked", 1), "bad certificate")
	shell.run(versionWithFiles(app, 1))
	shell.follow(revoke.with("certificate", "members/m2/peer"), "peer-crl.der peer-key.pem peer.pem")
	shell.awaitVoters(3)

	addCAs, retireCAs := shell.block("tls.md", "Rotate the CA", 1), shell.block("tls.md", "Rotate the CA", 2)
	shell.follow(addCAs, `(?s)(Replaced in /etc/kvorum: ca.pem peer-ca.pem.*){3}`)
	shell.follow(addCAs, `(?s)(The certificates are up to date.*){3}`)
	shell.run("cp -a " + app + " old")
	shell.run(withClientFiles("old") + "watch greeting >watch.log 2>&1 </dev/null & echo $! >watch.pid")
	stopWatch := func() { m.Try(workstation, "kill $(cat work/watch.pid) && rm work/watch.pid") }
	t.Cleanup(stopWatch)
	shell.follow(renew, `(?s)(server.pem peer.pem\n.*){3}`)
	shell.await("kvorumctl status -w json", "certificate-ca-retiring")
	shell.refused(retireCAs, "A client still uses the old CA")
	stopWatch()
	shell.repeat(retireCAs, `(?s)(Replaced in /etc/kvorum: ca.pem peer-ca.pem.*){3}`)
	shell.run(versionWithFiles(app, 2))
	shell.expect(versionWithFiles("old", 2), "unknown ca")
	shell.follow(shell.block("tls.md", "Handshake errors", 1), `(?s)m2=.*x509: certificate signed by unknown authority`)
	shell.awaitVoters(3)

	m.Run(3, "cd /etc/kvorum/tls; echo damaged >crl.der; cp peer-key.pem server-key.pem")
	shell.await("ssh 10.0.0.3 journalctl -u kvorum -o cat", "failed to reload a TLS file.*private key does not match public key")
	shell.run("! " + versionWithFiles(app, 3))
	shell.follow(shell.block("tls.md", "Unusable files", 1), "Replaced in /etc/kvorum: crl.der server-key.pem\n")
	shell.awaitVoters(3)
	shell.run(allServerPIDs + " | cmp - pids")
}

func TestAllCertificatesHaveExpired(t *testing.T) {
	t.Parallel()
	_, shell := deploy(t, 5)
	expireAllCertificates(shell)
	shell.repeat(shell.block("tls.md", "Handshake errors", 1), `(?s)clients/root/client [^\n]* expired.*rejected connection`)
	shell.run(allServerPIDs + " >pids")
	shell.follow(shell.block("tls.md", "Renew the certificates", 1), `(?s)(server.pem peer.pem\n.*){3}`)
	shell.awaitVoters(3)
	shell.run(allServerPIDs + " | cmp - pids")

	// A CA near its own expiry cannot renew them, so the rotation must work from this state too.
	expireAllCertificates(shell)
	addCAs := shell.block("tls.md", "Rotate the CA", 1)
	shell.refused(addCAs, "no bundle was written")
	shell.run("kvorum-certs --dir cluster/certs renew --all && kvorum-certs --dir cluster/peer-certs renew --all")
	shell.follow(addCAs, `(?s)(ca.pem peer-ca.pem.*){3}`)
	shell.awaitVoters(3)
}

func TestAuthenticationAuditAndS3Keys(t *testing.T) {
	t.Parallel()
	m, shell := deploy(t, 5)
	const page = "authentication.md"

	replaceKeys := shell.block("s3.md", "Replace the keys", 1)
	shell.run("sed s/ACCESS_KEY/OTHER_KEY/ credentials >wrong")
	shell.follow(replaceKeys.with("file", "wrong"), `(?s)(backup-credentials\n.*needs no restart.*){3}`)
	shell.await("etcdctl put backed-up 1 && kvorumctl status", "InvalidAccessKeyId")
	shell.follow(replaceKeys, `(?s)(backup-credentials\n.*needs no restart.*){3}`)
	shell.await("kvorumctl status", `exited with 0\.`)

	users, enable := shell.block(page, "Enable authentication", 1), shell.block(page, "Enable authentication", 2)
	shell.follow(users.answering("Password of patroni", "first").answering("again", "first"), "User patroni created")
	shell.follow(users, "Role patroni is granted")
	shell.follow(enable, "Authentication Enabled")
	asApp := withClientFiles("cluster/certs/clients/app")
	shell.run(asApp + "put /app/a 1")
	shell.expect(asApp+"put /config 1", "etcdserver: permission denied")
	withoutToken := strings.Replace(versionWithFiles("cluster/certs/clients/patroni", 1), "/version", "/v3/kv/range", 1)
	shell.expect(withoutToken+` -d '{"key":"YQ=="}'`, "etcdserver: user name is empty")

	const password = `two  words\n "$x"`
	shell.run("etcdctl put /patroni/config 1 && cat >password.txt <<'END'\n" + password + "\nEND")
	shell.follow(shell.block(page, "Passwords", 1), "Password updated")
	json := shell.block(page, "JSON", 1)
	shell.refused(json.answering("Password: ", "two"), "error: 400")
	json = json.answering("Password: ", password)
	shell.follow(json, `"value":"MQ=="`)

	shell.repeat(shell.block("audit.md", "Records", 1), `"app","[^"]*","Put","permission denied"`)

	// A certificate with the root role can take backups, and the one for root replaces a lost password.
	shell.run(`kvorum-certs --dir cluster/certs client backup && etcdctl user add backup --no-password &&
		etcdctl user grant-role backup root && ETCDCTL_ENDPOINTS=https://10.0.0.1:2379 ` +
		withClientFiles("cluster/certs/clients/backup") + "snapshot save of-backup.db")
	shell.run("etcdctl auth disable && etcdctl user delete root && etcdctl user add root:lost && " +
		"etcdctl user grant-role root root && etcdctl auth enable")
	shell.follow(shell.block(page, "Reset a lost root password", 1).
		answering("Password of root", "found").answering("again", "found"), "Password updated")
	shell.run("etcdctl --user root:found user list")

	shell.follow(shell.block(page, "Tokens", 1), "")
	setting := regexp.MustCompile(`(?m)^ETCD_AUTH_TOKEN=.*`).FindString(peers.CodeBlocks(t, page, "Tokens")[1])
	shell.run("echo " + setting + " >>cluster/settings.env && " + installAllHosts)
	for n := 1; n <= 3; n++ {
		m.Run(n, "systemctl restart kvorum")
	}
	json.commands = strings.Replace(json.commands, "\n)", "\necho \"token=$token\"\n)", 1)
	shell.repeat(json, `(?s)"value":"MQ==".*token=eyJ`)
}
