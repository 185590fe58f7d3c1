package runbooks

import (
	"path/filepath"
	"strings"
	"testing"

	"kvorum/tests/compat/peers"
)

// script is the line of the page that calls kvorum-migrate, which only looks.
func script(t testing.TB) string {
	t.Helper()
	return strings.TrimSpace(peers.CodeBlocks(t, "migrate.md", "Rolling migration")[0])
}

// forReal has it do the work, with further options.
func forReal(line string, options ...string) string {
	return strings.Replace(line, "--dry-run", strings.Join(append(options, "--yes"), " "), 1)
}

// refused runs the script, which has to stop and say this.
func (m *migration) refused(line string, reasons ...string) {
	m.t.Helper()
	said, err := m.Try(0, line)
	if err == nil {
		m.t.Errorf("it did not stop: %s\n%s", line, said)
	}
	for _, reason := range reasons {
		if !strings.Contains(said, m.Here(reason)) {
			m.t.Errorf("nothing of %q:\n%s", reason, said)
		}
	}
}

func TestScriptInPlaceAndBack(t *testing.T) {
	t.Parallel()
	m := startMigration(t)
	m.inPlace()
	line := script(t)
	plan := m.Run(0, line)
	if strings.Count(plan, "systemctl disable --now etcd") != 3 || !strings.Contains(plan, "Nothing was changed") {
		t.Errorf("the plan:\n%s", plan)
	}
	m.expectRuns("etcd")
	m.Run(0, forReal(line, "--backup", "saved.db"))
	m.expectRuns("kvorum")
	if said := m.Run(0, "kvorumutl snapshot status saved.db"); !strings.Contains(said, ", 1, ") {
		t.Errorf("the snapshot: %s", said)
	}
	m.Each("echo ETCD_DATA_DIR=/var/lib/etcd-new >>/etc/default/etcd")
	m.Run(0, `export ETCDCTL_ENDPOINTS=http://10.0.0.2:2379
	deploy/migrate/kvorum-migrate --yes --no-backup \
		--stop 'ssh root@$HOST systemctl disable --now kvorum' \
		--start 'ssh root@$HOST "kvorumutl export /var/lib/etcd-new --data-dir /var/lib/etcd &&
			chown -R etcd: /var/lib/etcd-new && systemctl enable --now etcd"'`)
	m.expectRuns("etcd")
}

// First one member, and then the others by their names.
func TestScriptByReplacement(t *testing.T) {
	t.Parallel()
	peers.FullOnly(t)
	m := startMigration(t)
	line := strings.Replace(script(t), "chown -R kvorum: /var/lib/etcd && ", "", 1)
	line = strings.Replace(line, "--preflight", "--check-config", 1)
	m.Run(0, forReal(line, "--replace --no-backup m2"))
	m.Run(0, forReal(line, "--replace --no-backup m1 m3"))
	m.expectRuns("kvorum")
}

func TestScriptWithTLSAndUsers(t *testing.T) {
	t.Parallel()
	m := startMigration(t)
	m.inPlace()
	a := &peers.Authority{Dir: filepath.Join(t.TempDir(), "certs")}
	m.Run(0, "deploy/certs/kvorum-certs --dir "+a.Dir+` init m1=10.0.0.1 m2=10.0.0.2 m3=10.0.0.3
	deploy/certs/kvorum-certs --dir `+a.Dir+` client root
	`+endpoints+`
	etcdctl user add root:pw; etcdctl user grant-role root root; etcdctl auth enable`)
	m.Each(`systemctl stop etcd
	for unit in etcd kvorum; do
		name=$(sed -n 's/^ETCD_NAME=//p' /etc/default/$unit)
		sed -i '/CLIENT_URLS/s/http:/https:/g' /etc/default/$unit
		cp -r ` + a.Dir + `/members/$name /etc/$unit-tls
		chown -R $unit: /etc/$unit-tls
		cat >>/etc/default/$unit <<END
ETCD_CERT_FILE=/etc/$unit-tls/server.pem
ETCD_KEY_FILE=/etc/$unit-tls/server-key.pem
ETCD_TRUSTED_CA_FILE=/etc/$unit-tls/ca.pem
END
	done
	systemctl start --no-block etcd`)
	secure := strings.ReplaceAll(endpoints, "http:", "https:") + "export ETCDCTL_USER=root:pw ETCDCTL_CACERT=" +
		a.Path("clients/root/ca.pem") + " ETCDCTL_CERT=" + a.Path("clients/root/client.pem") + " ETCDCTL_KEY=" +
		a.Path("clients/root/client-key.pem") + "\n"
	m.Run(0, secure+"until etcdctl endpoint health --cluster; do sleep 0.1; done")
	line := strings.Replace(script(t), "http:", "https:", 1)
	m.refused(line, "STOPPED. Nothing was changed.") // without a certificate
	m.Run(0, secure+forReal(line, "--no-backup"))
	if said := m.Run(0, secure+"etcdctl get kept --print-value-only; etcdctl user list"); said != "1\nroot\n" {
		t.Errorf("kept, and the users: %s", said)
	}
	m.Each("kill -0 $(cat /var/lib/kvorum.pid)")
	m.refused(secure+line, " runs kvorum, and") // recognized over TLS too
}

// Whatever is not as it should be ends it, before it goes on to another member.
func TestScriptStops(t *testing.T) {
	t.Parallel()
	m := startMigration(t)
	m.inPlace()
	line := script(t)
	m.refused(line+" m1 m4", "unknown or repeated member name in 'm1 m4'", "STOPPED. Nothing was changed.")
	m.refused(strings.Replace(line, "--dry-run", "", 1), "no terminal is available")
	m.refused(strings.Replace(line, "kvorum --preflight", "false", 1), "failed with exit status 1", "Nothing was changed.")

	// Another hash than m1 has, in the mouth of the last member.
	lying := `mkdir -p lying
cat >lying/etcdctl <<'END'
#!/bin/sh
if [ "$2 $ETCDCTL_ENDPOINTS" != "hashkv http://10.0.0.3:2379" ]; then exec $MACHINES/etcdctl "$@"; fi
$MACHINES/etcdctl "$@" | sed 's/"hash":[0-9]*/"hash":1/'
END
chmod +x lying/etcdctl
PATH=$PWD/lying:$PATH
`
	m.refused(lying+forReal(line), "the hashes of the members differ at revision", "m3=1", "Nothing was changed.")
	m.expectRuns("etcd")

	// A follower does not start: the others stay as they are, and the script goes on once it does.
	m.refused(strings.Replace(forReal(line, "--no-backup"), "systemctl enable --now kvorum", "false", 1),
		"failed with exit status 1", "may be down.", "Keep all other members running", "Read \"Troubleshooting\"")
	m.Run(0, endpoints+"etcdctl put kept 1")
	// All are asked, as it may be any of them that is down.
	seeds := strings.TrimSpace(strings.TrimPrefix(endpoints, "export ETCDCTL_ENDPOINTS="))
	m.refused(strings.Replace(line, "http://10.0.0.1:2379", seeds, 1), "is unreachable at", "Nothing was changed.")
	m.Each(`if ! kill -0 "$(cat /var/lib/etcd.pid)"; then chown -R etcd: /var/lib/etcd; systemctl enable --now etcd; fi`)
	m.Run(0, forReal(line, "--no-backup"))
	m.expectRuns("kvorum")
}
