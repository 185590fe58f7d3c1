package runbooks

// Tests of what the cluster's directory holds over the years: settings, keys and earlier formats.

import (
	"path/filepath"
	"testing"

	"kvorum/tests/compat/peers"
)

const (
	installOnM1 = "ssh 10.0.0.1 kvorum/kvorum-deploy install - <cluster/bundles/m1.tar"
	filesOfM1   = "ssh 10.0.0.1 find /etc /usr/local -type f -printf '%p%T@'"
	// The hosts of these tests wait for a cluster, so they write no backup.
	fileBackup = "--backup-url file:///srv "
)

func TestSharedSettingsAreCheckedAndReachTheHosts(t *testing.T) {
	t.Parallel()
	shell := newWorkstation(t)
	shell.run(threeMembers + "&& cp -a cluster good")
	with := func(file, line string) string {
		return "cp good/*.env cluster/; echo '" + line + "' >>cluster/" + file + "; kvorum-deploy bundle --renew"
	}
	shell.expectRefusals("cat cluster/bundles/* cluster/certs/ca/index.txt | cksum", map[string]string{
		with("cluster.env", "kubernetes=true"):                                                      "unknown variable kubernetes",
		with("cluster.env", "ETCD_QUOTA_BACKEND_BYTES=8GiB"):                                        "into cluster/settings.env",
		with("settings.env", "ETCD_QUOTA_BACKEND_BYTES=8G"):                                         "the unit G is ambiguous",
		with("settings.env", "ETCD_QUOTA=1\nETCD_LOG_LEVEL=error"):                                  "ETCD_QUOTA, which is no variable",
		with("settings.env", "ETCD_QUOTA_BACKEND_BYTES=8"):                                          "add a unit",
		with("settings.env", "PATH=/tmp"):                                                           "PATH, which is no variable",
		with("settings.env", "ETCD_NAME=m"):                                                         "which kvorum-deploy sets",
		with("settings.env", "ETCD_PEER_CRL_FILE="):                                                 "which kvorum-deploy sets",
		with("settings.env", "ETCD_FORCE_NEW_CLUSTER=true"):                                         "never safe",
		with("settings.env", "ETCD_AUTH_TOKEN=jwt,sign-method=HS256,priv-key=/etc/kvorum/files/no"): "/etc/kvorum/files/no: no such",
		"rm cluster/settings.env; kvorum-deploy bundle":                                             "settings.env is missing",
	})

	// The file is saved as on Windows, and the host has an edit of its own.
	shell.run(`cp good/*.env cluster/ && echo secret >cluster/files/token && printf '\xef\xbb\xbf%s\r\n' ETCD_SNAPSHOT_COUNT=7000 >cluster/settings.env &&
		printf '%s\r\n' ETCD_QUOTA_BACKEND_BYTES=8GiB ETCD_AUTO_COMPACTION_RETENTION=2h \
		ETCD_AUTH_TOKEN=jwt,sign-method=HS256,priv-key=/etc/kvorum/files/token >>cluster/settings.env && kvorum-deploy bundle`)
	shell.m.Run(1, "echo ETCD_SNAPSHOT_COUNT=5000 >/etc/default/kvorum")
	shell.expect(installOnM1, "Kept your edits in /etc/default/kvorum: ETCD_SNAPSHOT_COUNT\n")
	shell.awaitWaiting(1, "cluster_exists")
	shell.expect("ssh 10.0.0.1 \"grep -E 'COUNT|QUOTA|RETENTION' /etc/default/kvorum\"",
		"ETCD_SNAPSHOT_COUNT=5000\nETCD_AUTO_COMPACTION_RETENTION=2h\nETCD_QUOTA_BACKEND_BYTES=8GiB\nblock")

	shell.m.Run(1, "systemctl stop kvorum; mkdir -p /var/lib/kvorum/data/member/wal; touch /var/lib/kvorum/data/member/wal/0.wal")
	shell.run("echo ETCD_WAL_DIR=/srv/wal >>cluster/settings.env && kvorum-deploy bundle")
	shell.expectRefusals(filesOfM1, map[string]string{installOnM1: "would start without its data"})
	shell.m.Run(1, "mv /var/lib/kvorum/data/member/wal /srv/")
	shell.expect(installOnM1, "Updated in /etc/default/kvorum: ETCD_WAL_DIR")
}

func TestAnOutdatedDirectoryUndoesNothing(t *testing.T) {
	t.Parallel()
	shell := newWorkstation(t)
	shell.run(threeMembers + "m4=10.0.0.4 " + fileBackup + "&& kvorum-certs --dir cluster/certs client thief && " + installOnM1)
	const fromCopy = "kvorum-deploy bundle --dir copy && ssh 10.0.0.1 kvorum-deploy install - <copy/bundles/m1.tar"
	const certs = "kvorum-certs --dir cluster/certs "
	for _, change := range []struct{ command, undone string }{
		{certs + "revoke clients/thief/client", "a revocation"},
		{certs + "renew --new-key members/m1/server", `a key change \(tls/server-key`},
		{"kvorum-deploy bundle --new-backup-key", `a key change \(backup-keys`},
		{"echo ETCD_QUOTA_BACKEND_BYTES=8GiB >>cluster/settings.env", "a change of the members or settings"},
		{"kvorum-deploy bundle --renew", "a renewal"},
		{certs + "new-ca", "a CA rotation"},
		{certs + "renew --all && " + certs + "retire-ca", "a CA rotation"},
	} {
		shell.run("rm -rf copy && cp -a cluster copy && " + change.command + " && kvorum-deploy bundle && " + installOnM1)
		shell.expectRefusals(filesOfM1, map[string]string{fromCopy: "would undo [^\n]*(" + change.undone + ")"})
	}

	// Restoring only one CA's directory is detected too.
	shell.run("cp -a cluster newest && rm -r cluster/certs && cp -a copy/certs cluster/")
	shell.expectRefusals(filesOfM1, map[string]string{"kvorum-deploy bundle && " + installOnM1: "a CA rotation"})

	// So is restoring only the list of revocations.
	shell.run("rm -r cluster && mv newest cluster && sed -i.new /^R/d cluster/certs/ca/index.txt")
	shell.expectRefusals("cat cluster/bundles/* | cksum", map[string]string{"kvorum-deploy bundle --remove m4": "lacks a revocation"})
	shell.run("mv cluster/certs/ca/index.txt{.new,}")

	// The copy would activate the key that m4 has just received.
	shell.run("rm -r copy && cp -a cluster copy && kvorum-deploy bundle --new-backup-key && " + installOnM1)
	shell.expectRefusals(filesOfM1, map[string]string{"kvorum-deploy bundle --dir copy --remove m4 && " + fromCopy: "a key change"})

	shell.run("kvorum-certs --dir cluster/peer-certs new-ca")
	shell.expectRefusals("cat cluster/bundles/* | cksum", map[string]string{"kvorum-deploy bundle --renew": "no host has the new CA"})
}

func TestARemovedHostLacksTheNextKey(t *testing.T) {
	t.Parallel()
	shell := newWorkstation(t)
	const keysOfM1 = "tar -xOf cluster/bundles/m1.tar backup-keys"
	shell.run(threeMembers + "m4=10.0.0.4 m5=10.0.0.5 " + fileBackup + "&& cp -a cluster copy && cp cluster/bundles/m4.tar .")
	shell.run("kvorum-deploy bundle --remove m4 && kvorum-deploy bundle --remove m4 && kvorum-deploy bundle --remove m5")
	shell.run(keysOfM1 + " | cut -c -64 | tee active | wc -l | grep -x 3")
	shell.run("tar -xOf m4.tar | grep -aoFf active | cmp - <(tail -n 1 active)")
	shell.run("grep -cFf active copy/keys | grep -x 3")

	// After a total loss, the copy catches up with the key that the backup requires, and goes one further.
	shell.run(`kvorum-deploy bundle --dir copy --new-backup-key="$(kvorumutl backup key-ids --key-file active | head -n 1)"`)
	shell.run("tar -xOf copy/bundles/m1.tar backup-keys | cut -c -64 | tail -n +2 | cmp - active")
	shell.expectRefusals("cksum copy/keys", map[string]string{
		"kvorum-deploy bundle --dir copy --new-backup-key=0123456789abcdef": "no key with the ID",
	})
	shell.run("cp cluster/keys copy/ && sed -i '/^#/d' cluster/keys")
	shell.expectRefusals("cat {cluster,copy}/bundles/* | cksum", map[string]string{
		"kvorum-deploy bundle --dir copy": "lack the one that the last bundles encrypt with",
		"kvorum-deploy bundle":            "the hosts would get all keys",
	})
}

// Each fixture is a directory for 192.0.2.1 to 192.0.2.3, with a revoked client and its last bundles.
func TestEveryFormatOfTheDirectoryOpens(t *testing.T) {
	t.Parallel()
	for format, settings := range map[string]string{"1": "=40%\n(AWS|ETCD_BACKUP).*\n.*\nblock", "2": "BYTES=8GiB\n"} {
		t.Run(format, func(t *testing.T) {
			t.Parallel()
			shell := newWorkstation(t)
			shell.m.Run(1, "ip address add 192.0.2.1/32 dev lo")
			fixture := filepath.Join(peers.SourceRoot(), "tests/compat/runbooks/testdata/cluster-format"+format+".tar.gz")
			shell.run("tar -xf " + fixture + " && cp -a cluster before && ssh 10.0.0.1 mkdir /srv/backup")
			shell.expect(installOnM1, "Started m1")

			// The directory is still the newest without its bundles.
			shell.run("cp -a cluster bare && rm -r bare/bundles && kvorum-deploy bundle --dir bare --renew")
			shell.run("tar -xOf cluster/bundles/m1.tar tls/server.pem | sha256sum | cut -c -64 >sum && " +
				"tar -xOf bare/bundles/m1.tar history | grep -Ff sum")

			// Only the run that adds the spare keys asks for a new copy.
			out, asks := shell.paste("kvorum-deploy bundle", "Make a new copy now")
			if asks != (format == "1") {
				t.Errorf("the first run printed:\n%s", out)
			}
			shell.expect("tar -xOf cluster/bundles/m1.tar kvorum.env", settings)
			shell.expect(installOnM1, "(?s)The certificates are up to date.\nm1 keeps running")
			shell.run("kvorum-certs --dir cluster/certs client app && kvorum-certs --dir cluster/certs revoke clients/app/client")
			shell.expect("kvorum-deploy bundle --renew && "+installOnM1, "Replaced in /etc/kvorum: crl.der server.pem peer.pem\n")
			shell.expectRefusals(filesOfM1, map[string]string{
				// A bundle that the former release wrote from the copy does not vouch for it.
				"for n in 1 2 3; do date +%s%N >created; tar -f before/bundles/m$n.tar --delete created; " +
					"tar -rf before/bundles/m$n.tar created; done; " +
					"kvorum-deploy bundle --dir before --renew && ssh 10.0.0.1 kvorum-deploy install - <before/bundles/m1.tar": "a revocation",
			})

			shell.run("mkdir later && tar -x -C later -f cluster/bundles/m1.tar && echo 3 >later/format && " +
				"(cd later && tar -c -- *) >later.tar && sed -i s/FORMAT=2/FORMAT=3/ cluster/cluster.env")
			shell.expectRefusals("cat cluster/cluster.env; "+filesOfM1, map[string]string{
				"kvorum-deploy bundle": "later format",
				"ssh 10.0.0.1 kvorum/kvorum-deploy install - <later.tar": "later format",
			})
		})
	}
}

func TestALostDirectoryIsRecoveredFromAHost(t *testing.T) {
	t.Parallel()
	_, shell := setUpProduction(t)
	getAs := func(client string) string {
		return "curl -sS --cacert $ETCDCTL_CACERT --cert " + client + "/client.pem --key " + client +
			"/client-key.pem https://10.0.0.2:2379/version"
	}
	shell.run(`kvorum-certs --dir cluster/certs client app thief && kvorum-certs --dir cluster/certs revoke clients/thief/client &&
		echo secret >cluster/files/token && echo ETCD_SNAPSHOT_COUNT=7000 >>cluster/settings.env && ` + installAllHosts)
	shell.run(allServerPIDs + " >pids && mv cluster lost")
	shell.expectRefusals("ls", map[string]string{
		"kvorum-deploy recover lost/bundles/m1.tar":   "is not the output of",
		"kvorum-deploy recover --dir lost SHA256SUMS": "lost exists",
	})

	const kept = "cat cluster.env settings.env credentials files/token && head -n 1 keys"
	const heading = "Replace a lost or outdated directory"
	retireCAs := shell.block("tls.md", "Rotate the CA", 2)
	shell.follow(shell.block("production.md", heading, 1),
		`(?s)Make a new copy now.*(Replaced in /etc/kvorum: ca.pem peer-ca.pem crl.der peer-crl.der\n.*){3}`)
	shell.run("diff <(cd lost && " + kept + ") <(cd cluster && " + kept + ")")
	shell.awaitVoters(3)
	shell.run(getAs("lost/certs/clients/app"))
	shell.run("! " + getAs("lost/certs/clients/thief"))
	shell.refused(retireCAs, "run kvorum-deploy bundle --renew first")

	shell.follow(shell.block("tls.md", "Renew the certificates", 1), `(?s)(server-key.pem server.pem peer-key.pem peer.pem\n.*){3}`)
	shell.follow(retireCAs, "")
	shell.await("! "+getAs("lost/certs/clients/app"), `exited with 0\.`)
	shell.awaitVoters(3)
	shell.run(allServerPIDs + " | cmp - pids")
	shell.expectRefusals(filesOfM1, map[string]string{
		"kvorum-deploy bundle --dir lost && ssh 10.0.0.1 kvorum-deploy install - <lost/bundles/m1.tar": "a CA rotation",
	})
}
