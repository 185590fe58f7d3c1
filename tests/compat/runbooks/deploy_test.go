package runbooks

import (
	"strings"
	"testing"
)

const threeMembers = "kvorum-deploy bundle m1=10.0.0.1 m2=10.0.0.2 m3=10.0.0.3 "

// No test in this file starts a backup, so nothing connects to this endpoint.
const s3Backup = "--backup-url 's3://bucket/a?endpoint=http://127.0.0.1:1' --backup-credentials credentials"

// newWorkstation returns a shell with the unpacked tarball, which the first host has too.
func newWorkstation(t *testing.T) *operatorShell {
	t.Helper()
	shell := &operatorShell{t: t, m: newProductionHosts(t, 5)}
	blocks := productionBlocks(t, "1. Write the bundles")
	shell.run(blocks[0])
	shell.run("cat >credentials <<END\n" + blocks[1] + "END\ntar -c kvorum | ssh 10.0.0.1 tar -x")
	return shell
}

// expectRefusals requires each command to fail with its message, and to leave the output of state
// unchanged.
func (s *operatorShell) expectRefusals(state string, refusals map[string]string) {
	s.t.Helper()
	before, _ := s.paste(state, "")
	for command, message := range refusals {
		s.expect(command, `(?s)kvorum-deploy: [^\n]*`+message+`.*exited with 1\.`)
		if after, _ := s.paste(state, ""); after != before {
			s.t.Fatalf("%s changed\n%s\nto\n%s", command, before, after)
		}
	}
}

func TestBundleChecksItsInput(t *testing.T) {
	t.Parallel()
	shell := newWorkstation(t)
	const files = "find . -path ./kvorum -prune -o -printf '%p %T@\n' | grep -v '^\\. '"
	shell.expectRefusals(files, map[string]string{
		"kvorum-deploy bundle m4=10.0.0.4":                                "at least three members",
		threeMembers + "m1=10.0.0.4":                                      "given twice",
		threeMembers + "m4=10.0.0.3":                                      "same address",
		threeMembers + "'$(touch x)=10.0.0.4'":                            "invalid name",
		threeMembers + "../m4=10.0.0.4":                                   "invalid name",
		threeMembers + "root=10.0.0.4":                                    "named root",
		threeMembers + "m4=10.0.0.256":                                    "invalid address",
		threeMembers + "m4=10.0.0.4:2380":                                 "invalid address",
		threeMembers + "m4=fd00::0::4":                                    "invalid address",
		threeMembers + "m4=fd00::4 m5=fd00:0::0:4":                        "same address",
		threeMembers + "m4=0:0:0:0:0:0:0:1":                               "cannot reach",
		threeMembers + "'m4=a;b'":                                         "invalid address",
		threeMembers + "m4=224.0.0.1":                                     "cannot reach",
		threeMembers + "m4=fe80::1":                                       "cannot reach",
		threeMembers + "m4=127.0.0.1":                                     "cannot reach",
		threeMembers + "--remove 'a[$(touch x)]'":                         "no such member",
		threeMembers + "--memory-limit 3":                                 "at least 134217728",
		threeMembers + "--memory-limit":                                   "requires a value",
		threeMembers + "--dir .":                                          "not empty",
		threeMembers + "--backup-url https://bucket":                      "must be file:///DIR",
		threeMembers + "--backup-url s3://bucket/a":                       "requires --backup-credentials",
		threeMembers + "--backup-credentials credentials":                 "requires an s3",
		threeMembers + s3Backup + " --backup-url s3://user:secret@bucket": "no valid bucket name",
		threeMembers + s3Backup + " --backup-url 's3://bucket/a?bogus=1'": "unknown parameter",
		threeMembers + s3Backup + " --backup-credentials missing":         "cannot read",
		threeMembers + s3Backup + " --backup-credentials SHA256SUMS":      "has no profile",
	})

	const lasting = "cat cluster/{cluster.env,settings.env,keys,{,peer-}certs/ca/authority.pem}"
	shell.run(threeMembers + s3Backup + " && " + lasting + " >lasting")
	shell.expect(threeMembers, "Issued 0 ")
	shell.expect("kvorum-deploy bundle --renew", "Issued 7 ")
	shell.run(lasting + " | cmp - lasting")
	shell.run("! find cluster -perm /077 ! -name '*.pem' ! -name '*.der' | grep .")
	shell.run("! tar -xOf cluster/bundles/m1.tar | grep -F \"$(sed -sn 2p cluster/*certs/ca/authority.pem | cut -c 45-)\"")

	const replace = "kvorum-deploy bundle --remove m3 m3=fd00:0:0:1::10"
	shell.expect(replace, "Issued 2 certificates, and revoked 4")
	shell.expectRefusals(files, map[string]string{
		replace:                            "already has that address",
		"kvorum-deploy bundle m3=10.0.0.9": "add --remove m3",
		"kvorum-deploy bundle --move m7=10.0.0.9": "no such member",
		"kvorum-deploy bundle --move m3=10.0.0.2": "same address",
	})
	shell.expectRefusals(files, map[string]string{
		"kvorum-deploy bundle --move m3":                             "expected NAME=ADDRESS",
		"kvorum-deploy bundle --move m3=10.0.0.8 --move m3=10.0.0.9": "given twice",
	})
	shell.expect("kvorum-deploy bundle --move m3=10.0.0.7", "(?s)Issued 2 certificates, and revoked 0.*m3.tar for 10.0.0.7")
	shell.expect("kvorum-deploy bundle --renew", "Issued 7 ")
	shell.run("mv cluster/peer-certs/ca/index.txt .")
	shell.expectRefusals(files, map[string]string{"kvorum-deploy bundle": "index.txt is missing"})
	shell.run("mv index.txt cluster/peer-certs/ca/")
	shell.run("rm cluster/keys")
	shell.expectRefusals(files, map[string]string{"kvorum-deploy bundle --renew": "keys is missing"})
}

func TestInstallKeepsWhatTheHostHas(t *testing.T) {
	t.Parallel()
	shell := newWorkstation(t)
	m := shell.m
	const install = "ssh 10.0.0.1 kvorum/kvorum-deploy install "
	const own = install + "- <cluster/bundles/m1.tar"
	const files = "ssh 10.0.0.1 find /etc /usr/local -type f -printf '%p%T@'"
	shell.run(threeMembers + s3Backup + " --memory-limit 9999GiB && cp cluster/bundles/m1.tar old.tar")
	shell.run(threeMembers + "--dir other")

	m.Run(1, "mkdir -p /var/lib/kvorum/data/member/wal; touch /var/lib/kvorum/data/member/wal/0.wal")
	shell.expectRefusals(files, map[string]string{
		own:                                   "add --keep-data",
		install + "- <cluster/bundles/m2.tar": "not an address of this host",
		install + "- <credentials":            "not a complete bundle",
		"head -c 5000 old.tar | " + install + "-": "not a complete bundle",
		install + "missing.tar":                   "cannot read",
	})
	m.Run(1, "rm -r /var/lib/kvorum; echo ETCD_NAME=other >/etc/default/kvorum")
	shell.expectRefusals(files, map[string]string{own: "already sets ETCD_NAME"})

	m.Run(1, `printf ETCD_SNAPSHOT_COUNT=5000 >/etc/default/kvorum
		mkdir -p /etc/kvorum /etc/systemd/system/kvorum.service.d
		echo Environment=ETCD_DATA_DIR=/srv >/etc/systemd/system/kvorum.service.d/own.conf
		openssl rand -hex 32 >/etc/kvorum/backup-keys`)
	shell.expectRefusals(files, map[string]string{own: "own.conf configures the member by hand"})
	m.Run(1, "rm /etc/systemd/system/kvorum.service.d/own.conf")
	shell.expectRefusals(files, map[string]string{own: "has a key that the bundle lacks"})
	m.Run(1, "rm -r /etc/kvorum")
	shell.expect(own, `(?s)warning: this host has too little memory.*Started m1`)
	shell.awaitWaiting(1, "cluster_exists")
	m.Run(1, `test -z "$(find /etc/kvorum /etc/default/kvorum -perm /007)"
		sed -i -e s/9999GiB/1GiB/ -e /^ETCD_AUTO_MAINTENANCE=/d /etc/default/kvorum
		openssl rand -hex 32 >>/etc/kvorum/backup-keys
		echo '# edited' >>/etc/kvorum/backup-credentials
		cat /etc/kvorum/backup-* >secrets`)
	shell.run("kvorum-deploy bundle --kubernetes --memory-limit 2GiB")
	shell.expect(own, "Kept your edits in /etc/default/kvorum: ETCD_MEMORY_LIMIT_BYTES ETCD_AUTO_MAINTENANCE ETCD_SNAPSHOT_COUNT\n")
	m.Run(1, "cat /etc/kvorum/backup-* | cmp - secrets")
	settings := m.Run(1, "cat /etc/default/kvorum")
	for text, want := range map[string]bool{
		"ETCD_SNAPSHOT_COUNT=5000\n":                          true,
		"ETCD_MEMORY_LIMIT_BYTES=1GiB\n":                      true,
		"ETCD_PREFIX_QUOTA_EACH=/registry/=40%\n":             true,
		"ETCD_AUDIT_LOG_EXCLUDE_PREFIXES=/registry/leases/\n": true,
		"ETCD_AUTO_MAINTENANCE":                               false,
		"ETCD_AUTO_COMPACTION_RETENTION":                      false,
	} {
		if strings.Contains(settings, text) != want {
			t.Errorf("expected the presence of %q to be %v in:\n%s", text, want, settings)
		}
	}
	shell.awaitWaiting(1, "cluster_exists")

	m.Run(1, "echo outdated >/usr/local/bin/kvorumctl; cp /etc/default/kvorum settings")
	shell.run("ssh 10.0.0.1 kvorum/kvorum-deploy install-programs")
	m.Run(1, "kvorumctl version; cmp /etc/default/kvorum settings")

	shell.run("kvorum-deploy bundle --remove m1 m9=10.0.0.1")
	shell.expectRefusals(files, map[string]string{
		install + "- <old.tar":                "older than the installed one",
		install + "- <other/bundles/m1.tar":   "another cluster",
		install + "- <cluster/bundles/m9.tar": "this host is m1",
	})
}

func TestInstallWithDNSNamesAndAFileBackup(t *testing.T) {
	t.Parallel()
	shell := newWorkstation(t)
	shell.m.Each(`for n in 1 2 3; do echo "10.0.0.$n m$n.test"; done >>/etc/hosts`)
	shell.run("kvorum-deploy bundle m1=m1.test m2=M2.test m3=m3.test --backup-url file:///srv/backup")
	install := productionBlocks(t, "2. Install the bundles")[0]
	shell.expect(install, "/srv/backup is not a directory")
	shell.m.Each("install -d -m 0777 /srv/backup")
	shell.expect(install, "Started m3")
	shell.await("ssh 10.0.0.3 cat /var/lib/kvorum.state", "active\n")
	shell.m.Run(1, "grep -x ReadWritePaths=-/srv/backup /etc/systemd/system/kvorum.service.d/*")

	// An edited bundle may indent a line. A repeated installation still reports the pending restart.
	const again = "ssh 10.0.0.3 kvorum-deploy install - <edited.tar"
	shell.run(`mkdir edited && tar -xf cluster/bundles/m3.tar -C edited &&
		echo '  ETCD_SNAPSHOT_COUNT=777' >>edited/kvorum.env && (cd edited && tar -cf ../edited.tar *)`)
	shell.expect(again, "Updated in /etc/default/kvorum: ETCD_SNAPSHOT_COUNT")
	shell.expect(again, "keeps its old settings")
	shell.m.Run(3, "systemctl stop kvorum")
	shell.expect(again, "m3 stays stopped")
	shell.m.Run(3, "rm /etc/kvorum/has-served") // As on a reinstalled host that has had no quorum yet.
	shell.expect(again, "m3 stays stopped")
	shell.m.Run(3, "systemctl start kvorum")
	shell.expect(again, "needs no restart")
}

func TestAdminSettingsPutTheToolsIntoPath(t *testing.T) {
	t.Parallel()
	shell := newWorkstation(t)
	shell.run(`mkdir "it's here" && mv kvorum "it's here" && cd "it's here" && kvorum/` + threeMembers)
	// Unlike the operator's shell, this one has not exported the tarball's folder.
	shell.m.Run(workstation, `cd "work/it's here"
		before=$PATH
		. cluster/admin.env
		. cluster/admin.env
		test "$PATH" = "$(pwd -P)/kvorum:$before"
		test "$(bash -c 'command -v kvorumctl')" = "$(pwd -P)/kvorum/kvorumctl"
		kvorumctl version`)
}
